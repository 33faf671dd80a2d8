import ApplicationKit
package import EnergyGuardRules
import Wire

/// Times as the energy documents have them: milliseconds since 1970 inside, RFC 3339 outside.
package enum EnergyTime {
    /// The applications' time of day, ms since 1970.
    package static func nowMs() -> Int64 { Int64(ApplicationClock.nowMs) }

    /// RFC 3339 in UTC with milliseconds.
    package static func text(_ milliseconds: Int64) -> String {
        Timestamp.rfc3339(milliseconds: UInt64(clamping: milliseconds))
    }

    /// RFC 3339 as the clocks of a zone show it, to the second: `2026-11-01T00:00:00+01:00`.
    package static func text(_ milliseconds: Int64, zone: CivilZone) -> String {
        let offset = zone.offsetSeconds(atMs: milliseconds)
        guard offset != 0 else { return text(milliseconds).prefix(19) + "Z" }
        func digits(_ number: Int) -> String { number < 10 ? "0\(number)" : "\(number)" }
        let minutes = abs(offset) / 60
        return text(zone.localMs(atMs: milliseconds)).prefix(19) + (offset < 0 ? "-" : "+")
            + digits(minutes / 60) + ":" + digits(minutes % 60)
    }

    /// The start of a date such as `2026-11-30` in a zone; nil for any other text.
    static func start(ofDate text: String, zone: CivilZone) -> Int64? {
        day(text).map { ConsumptionPeriod.begin(ofDay: $0, zone: zone) }
    }

    /// The days since 1970 of a date such as `2026-11-30`.
    static func day(_ text: String) -> Int64? { milliseconds(text + "T00:00:00Z").map { $0 / CivilTime.dayMs } }

    /// An RFC 3339 time, or a date or a time such as `2026-11-30T08:15` by the clocks of a zone.
    static func moment(_ text: String, zone: CivilZone) -> Int64? {
        milliseconds(text) ?? start(ofDate: text, zone: zone)
            ?? milliseconds(text + ":00Z").flatMap { zone.moments(localMs: $0).first }
    }

    /// Milliseconds since 1970 of an RFC 3339 text, nil when it is none.
    package static func milliseconds(_ text: some StringProtocol) -> Int64? {
        Timestamp.milliseconds(rfc3339: text).map { Int64(clamping: $0) }
    }
}
