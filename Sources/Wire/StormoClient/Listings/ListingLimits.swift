/// The bounds of listings. Each paces the work, and none leaves anything out.
enum ListingLimits {
    /// Small requests in flight, to the cluster or to one primary.
    static let inFlightMax = 64
    /// Partitions in one `extentsRequest`, which is the protocol's limit.
    static let extentsMax = 4_096
    /// Topics without a primary for which one listing prompts an election. The nodes find the others by themselves.
    static let promptedTopicsMax = 16

    /// How much longer than other reads a listing waits for a primary, in milliseconds, since no other node can answer for it.
    static func extraWaitMs(_ timeoutMs: UInt64) -> UInt64 { ClientLimits.attemptMs(timeoutMs) }
}
