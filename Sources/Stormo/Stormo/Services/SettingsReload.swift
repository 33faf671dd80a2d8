import CommandKit
import Logging
import Settings

/// What a running process does when it is asked to reload: it reads its settings again, and takes over those that it can.
struct SettingsReload {
    private let context: CommandContext
    private let taken: Set<String>
    private let apply: @Sendable (ResolvedSettings) throws -> Void
    private var present: ResolvedSettings

    /// - Parameters:
    ///   - taken: the settings that `apply` puts in force, beside the level of logs.
    ///   - apply: throws when they cannot be used; then all stay as they are.
    init(
        _ context: CommandContext, taken: [SettingDefinition] = [],
        apply: @escaping @Sendable (ResolvedSettings) throws -> Void = { _ in }
    ) {
        self.context = context
        self.taken = Set((taken + [CommonSettings.logLevel.definition]).map(\.key))
        self.apply = apply
        present = context.settings
    }

    /// Reads the settings again, and reports what came of it.
    mutating func run(_ logger: Logger) {
        let new: ResolvedSettings
        do { new = try context.reread(apply) } catch {
            return logger.error("the settings cannot be used, the present ones stay: \(error)")
        }
        let changes = new.changes(since: present).filter(taken.contains)
        let later = new.changes(since: context.settings).filter { !taken.contains($0) }
        present = new
        logger.notice(
            "read the settings again",
            metadata: ["changed": "\(changes.isEmpty ? "nothing" : changes.joined(separator: ", "))"])
        guard !later.isEmpty else { return }
        logger.warning(
            "other settings have changed too: they hold from the next start on",
            metadata: ["settings": "\(later.joined(separator: ", "))"])
    }
}
