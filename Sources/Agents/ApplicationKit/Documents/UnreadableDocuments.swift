package import Gateway
package import JSON
import StormoClient
import Synchronization
package import Wire

/// The keys whose documents this process could not read, until they are corrected or deleted.
package final class UnreadableDocuments: Sendable {
    /// Whether a value of the key can be read.
    package typealias Test = @Sendable ([UInt8]) -> Bool

    private struct Entry {
        let isReadable: Test
        var isConfirmed: Bool
        /// A write may still be under way at the first checks.
        var checksLeft = 3
    }

    private static let keysMax = 10_000
    private static let checkedAtOnceMax = 100
    private static let checkEveryMs: UInt64 = 1_000

    /// The member that ``write(to:prefix:where:)`` adds to a list.
    package static let member = Schema.Member.optional(
        "unreadable",
        Schema.object([.required("count", .count), .required("first_key", .text)]).named("UnreadableDocuments"),
        "The documents that this gateway could not read, and so leaves out.")

    private let entries = Mutex<[Key: Entry]>([:])

    package init() {}

    /// Counts a key whose stored value has failed `isReadable`.
    package func record(_ key: Key, isReadable: @escaping Test) {
        insert(Entry(isReadable: isReadable, isConfirmed: true), at: key)
    }

    /// Counts a key once a check finds it unreadable. Call it before a write that may be refused.
    package func suspect(_ key: Key, isReadable: @escaping Test) {
        insert(Entry(isReadable: isReadable, isConfirmed: false), at: key)
    }

    /// The problem for `/health`. It names the first key, and nothing of its value.
    package func problem(of application: String, where isOwn: (Key) -> Bool = { _ in true }) -> ApplicationProblem? {
        let keys = confirmed.filter(isOwn)
        guard let first = keys.min() else { return nil }
        let subject = keys.count == 1 ? "1 document" : "\(keys.count) documents"
        return ApplicationProblem(
            kind: "unreadable_\(application)_documents",
            text: "\(subject) cannot be read, first \(first): correct it, or delete its key", isDegrading: true)
    }

    /// Writes ``member`` if any key has the prefix. `isVisible` gets the rest of each key.
    package func write(to writer: inout JSONWriter, prefix: String, where isVisible: (String) -> Bool = { _ in true }) {
        let keys = confirmed.map(\.description).filter {
            $0.hasPrefix(prefix) && isVisible(String($0.dropFirst(prefix.count)))
        }
        guard let first = keys.min() else { return }
        writer.name("unreadable")
        writer.object {
            $0.member("count", keys.count)
            $0.member("first_key", first)
        }
    }

    /// Reads the keys again until the task is cancelled, and forgets those that were corrected or deleted.
    package func recheck(in store: DocumentStore) async {
        await every(ms: Self.checkEveryMs) {
            for key in entries.withLock({ Array($0.keys) }).shuffled().prefix(Self.checkedAtOnceMax) {
                do { update(key, found: try await store.value(at: key)?.value) } catch { break }
            }
        }
    }

    private var confirmed: [Key] { entries.withLock { $0.filter(\.value.isConfirmed).map(\.key) } }

    private func insert(_ entry: Entry, at key: Key) {
        entries.withLock { if $0.count < Self.keysMax, $0[key]?.isConfirmed != true { $0[key] = entry } }
    }

    private func update(_ key: Key, found value: [UInt8]?) {
        entries.withLock { entries in
            guard var entry = entries[key] else { return }
            entry.isConfirmed = value.map(entry.isReadable) == false
            if !entry.isConfirmed { entry.checksLeft -= 1 }
            entries[key] = entry.checksLeft > 0 ? entry : nil
        }
    }
}
