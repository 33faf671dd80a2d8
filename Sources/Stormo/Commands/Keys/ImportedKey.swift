import CommandKit
import JSON
import StormoClient
import Wire

/// A line of `stormo kv import`, read.
struct ImportedKey: Sendable, Hashable {
    /// The longest line, in bytes: JSON takes up to six bytes for one.
    static let lineBytesMax = 6 * (WireLimits.valueBytesMax + WireLimits.keyBytesMax) + 4_096

    /// Its number, from 1.
    let line: Int
    /// The key.
    let key: Key
    /// Its value.
    let value: [UInt8]
    /// How long it is still to live; nil for ever.
    let ttlMs: UInt64?

    /// Interprets a document; nil when its key has expired at `nowMs`.
    init?(line: Int, _ document: KeyDocument, as format: ValueFormat, nowMs: UInt64) throws(MalformedDocument) {
        if let name = document.decisiveUnknownField {
            throw MalformedDocument(
                description:
                    "has the unknown field \"\(name.prefix(64))\": expected key, value, value_base64, ttl or expires_at"
            )
        }
        if let event = try document.string("event"), event != "put" {
            throw MalformedDocument(description: "is a '\(event)' of 'kv watch': only values can be imported")
        }
        let keyBase64 = try document.string("key_base64", "keyBase64")
        guard let key = try PrintedBytes.joined(try document.string("key"), keyBase64, "key") else {
            throw MalformedDocument(description: "has neither \"key\" nor \"key_base64\"")
        }
        do throws(WireError) { self.key = try Key(key).validated() } catch {
            throw MalformedDocument(description: "has a key that cannot be: \(error)")
        }
        guard !self.key.isSystem else {
            throw MalformedDocument(description: "has a key that begins with byte 0: such keys are the system's own")
        }
        guard let value = try document.value(as: format) else {
            throw MalformedDocument(
                description: "has neither \"value\" nor \"value_base64\": was it written with --keys-only?")
        }
        guard value.count <= WireLimits.valueBytesMax else {
            throw MalformedDocument(
                description: "has a value of \(value.count) bytes, at most \(WireLimits.valueBytesMax) are possible")
        }
        self.line = line
        self.value = value
        // As in `PUT /kv`, a time to live replaces the expiry of an item that was read.
        if let name = ["ttl", "ttl_sec"].first(where: document.has) {
            ttlMs = try Self.timeToLiveMs(document, name)
            return
        }
        guard let expiresAt = try document.string("expires_at", "expiresAt") else {
            ttlMs = nil
            return
        }
        guard let expiryMs = Timestamp.milliseconds(rfc3339: expiresAt) else {
            throw MalformedDocument(description: "has an expires_at that is not RFC 3339: '\(expiresAt.prefix(80))'")
        }
        guard expiryMs > nowMs else { return nil }
        // What has less than the shortest time left gets that.
        ttlMs = min(max(expiryMs - nowMs, WireLimits.ttlMsRange.lowerBound), WireLimits.ttlMsRange.upperBound)
    }

    private static func timeToLiveMs(_ document: KeyDocument, _ name: String) throws(MalformedDocument) -> UInt64 {
        let range = WireLimits.ttlMsRange
        guard case .number(let seconds)? = document.object[name],
            let ms = UInt64(exactly: (seconds.double * 1_000).rounded()), range.contains(ms)
        else {
            throw MalformedDocument(
                description:
                    "has a \"\(name)\" that is not a number of seconds from \(range.lowerBound / 1_000) to \(range.upperBound / 1_000)"
            )
        }
        return ms
    }
}
