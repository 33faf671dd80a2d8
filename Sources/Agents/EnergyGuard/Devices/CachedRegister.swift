/// Tells a register that a device has reported from one that Zigbee2MQTT repeats from its cache. The names are stored.
struct CachedRegister: Equatable, Sendable, Codable {
    /// Plugs report their register about once an hour, so one that is unchanged for longer after the load stopped is current.
    private static let reportMs: Int64 = 65 * 60_000

    private var kwh: Double?
    /// When power last flowed since the register changed, in milliseconds since 1970.
    private var flowed: Int64?

    /// Returns the register, or nil if it has not changed although power has flowed.
    mutating func fresh(_ shown: Double?, isFlowing: Bool, atMs: Int64) -> Double? {
        guard let shown else { return nil }
        let isRepeated = shown == kwh
        // The register is still current in the message with which a load starts.
        let isStale = isRepeated && flowed.map { atMs - $0 <= Self.reportMs } == true
        (kwh, flowed) = (shown, isFlowing ? atMs : isRepeated ? flowed : nil)
        return isStale ? nil : shown
    }
}
