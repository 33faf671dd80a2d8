import CommandKit
import StormoClient
import Wire

/// A key as `stormo kv` prints it with `-o json` and `-o jsonl`, and as `stormo kv import` takes it: what was read can be
/// written again, whatever bytes it is.
struct PrintedKey: Encodable, Sendable, Hashable {
    /// What `kv watch` reports: `put`, `delete`, `reset` or `synced`.
    var event: String?
    /// The key, when it is UTF-8.
    var key: String?
    /// A key that is not, in base 64.
    var keyBase64: String?
    /// The value, when it is UTF-8; absent where only keys were asked for.
    var value: String?
    /// A value that is not, in base 64.
    var valueBase64: String?
    /// `text` in an export, which tells its lines from the items of `GET /kv`.
    var values: String?
    /// The value's version; a key that is imported gets a new one.
    var version: String?
    /// When it expires.
    var expiresAt: String?
    /// Whether a write was done.
    var applied: Bool?
    /// Where `kv watch --from` goes on.
    var position: String?

    private init() {}

    /// A key and what it holds; without the value when only keys were asked for.
    init(_ key: Key, _ found: VersionedValue?, keysOnly: Bool = false) {
        (self.key, keyBase64) = PrintedBytes.split(key.bytes)
        guard let found else { return }
        if !keysOnly { (value, valueBase64) = PrintedBytes.split(found.value) }
        version = found.version.description
        expiresAt = found.expiryMs.map { Timestamp.rfc3339(milliseconds: $0) }
    }

    /// What became of a write; when it was refused, with what the key holds.
    init(_ key: Key, _ answer: WriteAnswer) {
        self.init(key, answer.applied ? nil : VersionedValue(answer.current))
        applied = answer.applied
        if answer.applied {
            version = answer.version?.description
            expiresAt = answer.expiryMs.map { Timestamp.rfc3339(milliseconds: $0) }
        }
    }

    /// The event that ends the initial state of a watch.
    init(syncedAt position: WatchPosition?) {
        event = "synced"
        self.position = position?.text
    }

    /// An event of a watch; nil for one that only moves its position.
    init?(_ watched: WatchEvent) {
        switch watched.change {
        case .put(let key, let value):
            self.init(key, value)
            event = "put"
        case .delete(let key, let version):
            self.init(key, nil)
            event = "delete"
            self.version = version.description
        case .reset:
            self.init()
            event = "reset"
        case .nothing: return nil
        }
        position = watched.position?.text
    }
}
