extension CoreLimits {
    /// When a node counts as distant. Times are in milliseconds.
    package struct Distance: Sendable {
        /// The shortest round trip that is worth moving work away from a node.
        package var marginMs: UInt64 = 20
        /// How many times nearer to a quorum its peers must be.
        package var ratio: UInt64 = 5
        /// How long a node stays distant after it was last found so.
        package var returnMs: UInt64 = 300_000
        /// How long a report is believed. The largest cluster measures each link every 16 s.
        package var reportLifeMs: UInt64 = 40_000

        /// The defaults.
        package init() {}
    }
}
