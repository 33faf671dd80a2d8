import Wire

/// Keeps `NodeFact.agreedTime`. Its presence tells the next run that the ballot ceiling is a time of the whole cluster.
package struct AgreedTime: Sendable {
    /// Under a lead the hosts' clocks cannot restore the time, so it is stored this often. Otherwise an idle node writes nothing.
    private static let intervalMs: UInt64 = 10_000
    private static let version: UInt8 = 1

    /// Nil in a directory of an earlier release.
    package private(set) var storedMs: UInt64?

    /// A fact of an unknown version counts as absent.
    package init(stored bytes: [UInt8]?) {
        storedMs = bytes?.withUnsafeBytes { bytes -> UInt64? in
            var reader = ByteReader(bytes)
            guard (try? reader.integer("version") as UInt8) == Self.version else { return nil }
            return try? reader.integer("agreed time")
        }
    }

    /// Returns the fact's next value when one is due.
    package mutating func renew(at time: NodeTime) -> [UInt8]? {
        guard time.standing == .agreed, storedMs.map({ time.leadMs > 0 && time.wallMs >= $0 + Self.intervalMs }) ?? true
        else { return nil }
        storedMs = time.wallMs
        var writer = ByteWriter(capacity: 9)
        writer.integer(Self.version)
        writer.integer(time.wallMs)
        return writer.bytes
    }
}
