/// The stored document of one guest.
package struct Guest: Codable, Hashable, Sendable {
    package let name: String
    package private(set) var visits = 0
    /// The offset of the last counted visit. A guest's visits have one record key, so they are in one partition.
    private var lastOffset: UInt64?

    package init(name: String) { self.name = name }

    /// The guest after the visit at `offset`; nil if that visit has been counted already.
    package func counting(visitAt offset: UInt64) -> Guest? {
        if let lastOffset, offset <= lastOffset { return nil }
        var next = self
        next.visits += 1
        next.lastOffset = offset
        return next
    }
}
