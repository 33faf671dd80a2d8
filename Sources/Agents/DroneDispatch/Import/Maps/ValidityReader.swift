import DroneDispatchRules
import JSON
import Tables
import Wire

/// Reads when a restriction applies. Wherever a file leaves room for doubt, the area is closed for longer.
struct ValidityReader {
    /// The doubts, for the report.
    private(set) var notes: [String] = []

    /// The offsets of the world's clocks from UTC.
    private static let offsetsSeconds = -12 * 3_600...14 * 3_600
    private static let weekdays = ["mon", "tue", "wed", "thu", "fri", "sat", "sun"]

    mutating func validity(_ properties: FeatureProperties) -> Validity {
        let listed = properties[.periods].map { Self.objects(in: $0.value) } ?? [properties]
        let periods = listed.map { period($0) }
        if let entry = properties[.periods], listed.contains(where: { $0.entries.allSatisfy { $0.field == nil } }) {
            notes.append("\(entry.key.prefix(40)) has a period without a start or an end, so it is closed at all times")
        }
        return periods.contains(Validity.Period()) ? Validity() : Validity(periods: periods)
    }

    /// ogr2ogr and KML carry nested properties as JSON text.
    private static func objects(in value: JSONValue) -> [FeatureProperties] {
        let parsed = value.scalarText.flatMap { try? JSONValue(parsing: Array($0.utf8)) } ?? value
        return parsed.elements.map { FeatureProperties($0) }
    }

    private mutating func period(_ properties: FeatureProperties) -> Validity.Period {
        if ["yes", "true"].contains(properties.text(.permanent)?.lowercased()) { return Validity.Period() }
        // Outside a schedule, `start_time` and `end_time` hold dates, or the hours of every day.
        let daily = Self.window(properties)
        let start = moments(properties[.start] ?? (daily == nil ? properties[.startTime] : nil))?.lowerBound
        let end = moments(properties[.end] ?? (daily == nil ? properties[.endTime] : nil))?.upperBound
        if let start, let end, end <= start {
            notes.append("it ends before it starts, so it is closed at all times")
            return Validity.Period()
        }
        let windows =
            properties[.schedule].map { Self.objects(in: $0.value).map(Self.window) } ?? daily.map { [$0] } ?? []
        guard !windows.contains(nil) else {
            notes.append("its schedule has no clock times with a UTC offset, so it is closed all day")
            return Validity.Period(startMs: start, endMs: end)
        }
        return Validity.Period(startMs: start, endMs: end, schedule: windows.compactMap(\.self))
    }

    /// The earliest and the latest moment that a date can mean.
    private mutating func moments(_ entry: FeatureProperties.Entry?) -> ClosedRange<Int64>? {
        guard let entry else { return nil }
        let text = entry.text ?? ""
        if let exact = Timestamp.milliseconds(rfc3339: text) { return Int64(exact)...Int64(exact) }
        // A year or a month alone would be read as its first day.
        let stamp = text.count >= 8 && text.count(where: \.isNumber) > 4 ? DateText(text)?.start : nil
        let readings = [stamp?.localMs(.dayFirst), stamp?.localMs(.monthFirst)].compactMap(\.self)
        guard let stamp, let first = readings.min(), let last = readings.max() else {
            notes.append("\(entry.key.prefix(40)) is not a date, so it does not limit the time")
            return nil
        }
        if stamp.offsetSeconds == nil || first != last {
            notes.append("\(entry.key.prefix(40)) is not an RFC 3339 time, so it is closed for the longest reading")
        }
        let offsets = stamp.offsetSeconds.map { $0...$0 } ?? Self.offsetsSeconds
        let latest = last + (stamp.clockMs == nil ? CivilTime.dayMs : 0) - Int64(offsets.lowerBound) * 1_000
        return first - Int64(offsets.upperBound) * 1_000...latest
    }

    /// Returns nil for sunrise and sunset, for times without an offset, and for unknown days.
    private static func window(_ properties: FeatureProperties) -> Validity.DailyWindow? {
        guard let start = clock(properties[.startTime]), let end = clock(properties[.endTime]) else { return nil }
        let names = (properties[.days]?.value.elements ?? []).flatMap { Words($0.scalarText ?? "?").list }
        let days = names.compactMap { name in weekdays.firstIndex { name.hasPrefix($0) }.map { $0 + 1 } }
        let listed = properties[.days]?.value.elements.count ?? 0
        guard days.count == listed && names.count == listed || names.contains("any") else { return nil }
        let endSecond = (end.second - end.offset + start.offset + 2 * 86_400) % 86_400
        return Validity.DailyWindow(
            weekdays: names.contains("any") ? [] : days, startSecond: start.second % 86_400,
            // Publishers end a day at 23:59, and mean no gap before the next one.
            endSecond: endSecond >= 86_340 ? 86_400 : endSecond, utcOffsetSeconds: start.offset)
    }

    private static func clock(_ entry: FeatureProperties.Entry?) -> (second: Int, offset: Int)? {
        guard let stamp = entry?.text.flatMap({ DateText("2000-01-01T\($0)") })?.start, let clockMs = stamp.clockMs,
            let offset = stamp.offsetSeconds
        else { return nil }
        return (Int(clockMs / 1_000), offset)
    }
}
