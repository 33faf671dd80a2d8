/// The layout of a delivery's token: a marker byte, the low 32 bits of the delivery's time, a bit for a crash, and 23 random bits.
///
/// Version 0.2.0 takes a token as opaque, so its clients can share a queue with later ones. Its own tokens are random throughout.
/// Version 0.3.0 draws the crash bit at random, which at worst isolates a message after its first crash, as that version does.
package enum QueueToken {
    private static let markerShift: UInt64 = 56
    private static let timeShift: UInt64 = 24
    private static let sharedMarker: UInt64 = 0xA6
    private static let aloneMarker: UInt64 = 0xA7
    private static let crashBit: UInt64 = 1 << 23

    static func make(nowMs: UInt64, random: UInt64) -> UInt64 {
        sharedMarker << markerShift | (nowMs & 0xFFFF_FFFF) << timeShift | max(1, random >> (65 - timeShift))
    }

    /// Marks the token of a message that has missed one deadline.
    static func crashed(_ token: UInt64) -> UInt64 { token | crashBit }

    static func hasCrashed(_ token: UInt64) -> Bool { token & crashBit != 0 }

    /// Marks the token of a message that is suspected of killing its workers.
    static func alone(_ token: UInt64) -> UInt64 { aloneMarker << markerShift | token & (1 << markerShift - 1) }

    /// Whether the message is delivered without others.
    package static func isAlone(_ token: UInt64) -> Bool { token >> markerShift == aloneMarker }

    /// Keeps only the mark of `alone` or `crashed`, so that no receipt matches.
    static func revoked(_ token: UInt64) -> UInt64 { isAlone(token) ? alone(0) : token & crashBit }

    static func isRevoked(_ token: UInt64) -> Bool { token == revoked(token) }

    static func hasMarker(_ token: UInt64) -> Bool { token >> markerShift == sharedMarker || isAlone(token) }

    /// The time of a delivery within 24 days of `nowMs`; nil for a token without a marker.
    static func deliveredMs(_ token: UInt64, nowMs: UInt64) -> UInt64? {
        guard hasMarker(token) else { return nil }
        let ageMs = Int32(truncatingIfNeeded: nowMs &- token >> timeShift)
        return UInt64(clamping: Int64(nowMs) - Int64(ageMs))
    }
}
