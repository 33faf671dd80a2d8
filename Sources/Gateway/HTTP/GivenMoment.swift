import JSON
import Wire

/// A moment as callers give it: RFC 3339, or seconds since 1970 (fractions too).
enum GivenMoment {
    /// What a moment looks like, for errors.
    static let expected = "RFC 3339 with an offset, or seconds since 1970"
    /// The seconds of the years 1970 to 9999.
    static let secondsRange = 0.0...253_402_300_799

    /// Milliseconds since 1970; nil for what is no such moment.
    static func milliseconds(seconds: Double) -> UInt64? {
        secondsRange.contains(seconds) ? UInt64((seconds * 1_000).rounded()) : nil
    }

    /// Why a number is no moment of ours, when it is likely what was meant.
    static func refusal(of seconds: Double) -> String? {
        switch seconds {
        case ..<0: "lies before 1970"
        case (secondsRange.upperBound + 1)...(secondsRange.upperBound * 1_000):
            "expected seconds since 1970, found what looks like milliseconds"
        default: nil
        }
    }

    /// Why a text is no moment of ours, when it is likely what was meant.
    static func refusal(of text: String) -> String? {
        // Every date there is stands in a leap year too.
        let isEarly = Timestamp.milliseconds(rfc3339: text) == nil && text.prefix(4) < "1970"
        return isEarly && Timestamp.milliseconds(rfc3339: "2000" + text.dropFirst(4)) != nil ? "lies before 1970" : nil
    }
}
