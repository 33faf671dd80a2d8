/// How far a node is from this client, by the round trips of its requests for the time.
struct LinkDistance {
    /// A shorter round trip counts as none, and so does a smaller difference.
    static let marginMs: UInt64 = 5
    private static let samplesMin = 3
    private static let samplesMax = 8

    private var latestMs: [UInt64] = []
    /// The shortest of the latest round trips, which a busy moment does not raise; nil while there were too few.
    private(set) var roundTripMs: UInt64?

    mutating func record(roundTripMs sampleMs: UInt64) {
        latestMs = latestMs.suffix(Self.samplesMax - 1) + [sampleMs]
        roundTripMs = latestMs.count < Self.samplesMin ? nil : latestMs.min()
    }

    /// Whether the node is about as near as the nearest one. Such nodes share the load. One that is not measured yet counts as near.
    func isAboutAsNear(as nearestMs: UInt64) -> Bool { roundTripMs ?? 0 < 2 * nearestMs + Self.marginMs }
}
