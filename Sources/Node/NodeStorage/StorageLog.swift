import Synchronization

/// Carries warnings from the storage's threads to the node's log. Each continues a sentence that begins with the node's name.
final class StorageLog: Sendable {
    /// Further lines are dropped until the event loop has taken these.
    private static let linesMax = 64

    private let lines = Mutex<[String]>([])

    func add(_ line: String) { lines.withLock { if $0.count < Self.linesMax { $0.append(line) } } }

    func take() -> [String] { lines.withLock { exchange(&$0, with: []) } }
}
