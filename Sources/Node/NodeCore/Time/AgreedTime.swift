package import Wire

/// Keeps `NodeFact.agreedTime`. Its presence tells the next run that the ballot ceiling is a time of the whole cluster.
///
/// Version 1 has a time. Version 2 adds the `LeadHistory`, and is written only if there is one.
package struct AgreedTime: Sendable {
    /// An idle node raises no ceiling, and the next run would doubt all the time since it was last stored.
    private static let intervalMs: UInt64 = 10_000

    /// Nil in a directory of an earlier release.
    package private(set) var storedMs: UInt64?
    package private(set) var leads = LeadHistory()

    /// A fact of an unknown version counts as absent.
    package init(stored bytes: [UInt8]?) {
        guard let bytes, let version = bytes.first, (1...2).contains(version) else { return }
        let found = try? ByteReader.read(bytes, version: version, of: "the agreed time") { reader throws(WireError) in
            (try reader.integer("time") as UInt64, version == 1 ? LeadHistory() : try LeadHistory(from: &reader))
        }
        if let found { (storedMs, leads) = found }
    }

    /// Returns the fact's next value when one is due.
    package mutating func renew(at time: NodeTime, leads: LeadHistory) -> [UInt8]? {
        let isStale = storedMs.map { time.wallMs >= $0 + Self.intervalMs } ?? true
        guard time.standing == .agreed, isStale || leads != self.leads else { return nil }
        (storedMs, self.leads) = (time.wallMs, leads)
        var writer = ByteWriter()
        writer.integer(UInt8(leads == LeadHistory() ? 1 : 2))
        writer.integer(time.wallMs)
        if leads != LeadHistory() { leads.encode(into: &writer) }
        return writer.bytes
    }
}
