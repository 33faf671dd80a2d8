/// A put of a user's key with a value so large that a few of them can keep a disk busy for a whole timeout. It waits for overloaded
/// nodes longer than other operations.
package enum BulkWrite {
    /// The size of the smallest such value.
    package static let bytesMin = 64 << 10

    /// How long it may wait before its timeout begins. By default, both end before a balancer gives up on a gateway.
    package static func waitMs(timeoutMs: UInt64) -> UInt64 { 3 * min(timeoutMs, 60_000) }
}
