/// The layout of a delivery's token: a marker byte, the low 32 bits of the delivery's time, and 24 random bits.
///
/// Version 0.2.0 takes a token as opaque, so its clients can share a queue with later ones. Its own tokens are random throughout.
package enum QueueToken {
    private static let markerShift: UInt64 = 56
    private static let timeShift: UInt64 = 24
    private static let sharedMarker: UInt64 = 0xA6
    private static let aloneMarker: UInt64 = 0xA7

    static func make(nowMs: UInt64, random: UInt64) -> UInt64 {
        sharedMarker << markerShift | (nowMs & 0xFFFF_FFFF) << timeShift | max(1, random >> (64 - timeShift))
    }

    /// Marks the token of a message that a worker has died with.
    static func alone(_ token: UInt64) -> UInt64 { aloneMarker << markerShift | token & (1 << markerShift - 1) }

    /// Whether the message is delivered without others.
    package static func isAlone(_ token: UInt64) -> Bool { token >> markerShift == aloneMarker }

    /// Keeps only the mark of `alone`, so that no receipt matches.
    static func revoked(_ token: UInt64) -> UInt64 { isAlone(token) ? alone(0) : 0 }

    static func isRevoked(_ token: UInt64) -> Bool { token == revoked(token) }

    /// The time of a delivery within 24 days of `nowMs`; nil for a token without a marker.
    static func deliveredMs(_ token: UInt64, nowMs: UInt64) -> UInt64? {
        guard token >> markerShift == sharedMarker || isAlone(token) else { return nil }
        let ageMs = Int32(truncatingIfNeeded: nowMs &- token >> timeShift)
        return UInt64(clamping: Int64(nowMs) - Int64(ageMs))
    }
}
