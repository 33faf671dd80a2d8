import CSV
import EnergyGuardRules

/// The events of an iCalendar file (RFC 5545).
struct ICalendar {
    /// A content line, unfolded and without its parameters' syntax.
    struct Property {
        let line: Int
        /// In capitals.
        let name: String
        /// `NAME=VALUE`, in capitals.
        let parameters: [String]
        let value: String
    }

    /// Days that the recurrence rules of one file may examine. An annual holiday needs about 4,000.
    private static let examinedDaysMax = 5_000_000
    private static let depthMax = 8

    private var events: [CalendarEvent] = []

    /// Parses UTF-8. Components other than events, such as time zones and alarms, are skipped.
    init(_ text: [UInt8]) throws(CalendarError) {
        var open: [(name: String, line: Int)] = []
        var properties: [Property] = []
        for (line, bytes) in Self.unfolded(text) {
            let property = try Self.property(String(decoding: bytes, as: UTF8.self), line: line)
            switch property.name {
            case "BEGIN":
                guard open.count < Self.depthMax else {
                    throw CalendarError(line: line, "components are nested too deeply")
                }
                open.append((property.value.uppercased(), line))
            case "END":
                guard let ended = open.popLast(), ended.name == property.value.uppercased() else {
                    throw CalendarError(
                        line: line, "END of \(CalendarError.quoted(property.value)) does not match the last BEGIN")
                }
                guard ended.name == "VEVENT" else { continue }
                events.append(CalendarEvent(properties, line: ended.line))
                properties = []
            case "VERSION" where property.value == "1.0":
                throw CalendarError(
                    line: line, "vCalendar 1.0 is not supported; export the calendar as iCalendar (.ics)")
            case "CALSCALE" where property.value.uppercased() != "GREGORIAN":
                throw CalendarError(line: line, "CALSCALE \(CalendarError.quoted(property.value)) is not supported")
            default:
                if open.last?.name == "VEVENT" { properties.append(property) }
            }
        }
        if let (name, line) = open.last {
            throw CalendarError("the file is truncated: \(CalendarError.quoted(name)) of line \(line) has no END")
        }
    }

    /// Adds the whole days that the events cover, and returns notes about the events that were left out.
    func mark(_ days: inout CalendarFile.Days, zone: CivilZone?) throws(CalendarError) -> [String] {
        var replaced: [String: Set<Int64>] = [:]
        for event in events {
            if let day = try event.replacedDay(zone: zone) { replaced[event.uid, default: []].insert(day) }
        }
        var (budget, partial) = (Self.examinedDaysMax, [CalendarEvent]())
        for event in events where !event.isCancelled {
            guard let offsets = try event.wholeDays(zone: zone) else {
                partial.append(event)
                continue
            }
            let (name, skipped) = (event.name, event.isReplacement ? [] : replaced[event.uid] ?? [])
            for start in try event.startDays(zone: zone, budget: &budget) where !skipped.contains(start) {
                try days.add(start + offsets.lowerBound...start + offsets.upperBound, name: name, line: event.line)
            }
        }
        guard let first = partial.first else { return [] }
        return [
            "Events that cover no whole day are left out: \(partial.count), the first being "
                + "\(CalendarError.quoted(first.name)) in line \(first.line)."
        ]
    }

    /// A fold may split a character of UTF-8. It is moved to that character's end.
    static func joiningCharacters(in bytes: [UInt8]) -> [UInt8] {
        var bytes = bytes
        for index in bytes.indices.dropFirst(3) where UTF8.isContinuation(bytes[index]) {
            guard bytes[index - 2] == 0x0A, bytes[index - 1] == 0x20 || bytes[index - 1] == 0x09 else { continue }
            let fold = (bytes[index - 3] == 0x0D ? index - 3 : index - 2)..<index
            bytes.replaceSubrange(fold.lowerBound...index, with: [bytes[index]] + bytes[fold])
        }
        return bytes
    }

    private static func unfolded(_ text: [UInt8]) -> [(line: Int, bytes: [UInt8])] {
        var lines: [(line: Int, bytes: [UInt8])] = []
        let lineEnd: UInt8 = text.contains(0x0A) ? 0x0A : 0x0D
        for (index, raw) in text.split(separator: lineEnd, omittingEmptySubsequences: false).enumerated() {
            // An editor's end-of-file mark, and the byte order mark of a file that was appended, are not content.
            let bytes = raw.dropFirst(raw.starts(with: [0xEF, 0xBB, 0xBF]) ? 3 : 0).filter { $0 != 0x0D && $0 != 0x1A }
            guard let first = bytes.first else { continue }
            if first == 0x20 || first == 0x09, !lines.isEmpty {
                lines[lines.count - 1].bytes += bytes.dropFirst()
            } else if bytes.contains(where: { $0 > 0x20 }) {
                lines.append((index + 1, bytes))
            }
        }
        return lines
    }

    private static func property(_ text: String, line: Int) throws(CalendarError) -> Property {
        var isQuoted = false
        let colon = text.utf8.firstIndex { byte in
            if byte == UInt8(ascii: "\"") { isQuoted.toggle() }
            return byte == UInt8(ascii: ":") && !isQuoted
        }
        guard let colon else {
            throw CalendarError(line: line, "expected NAME:VALUE, found \(CalendarError.quoted(text))")
        }
        let head = text[..<colon].uppercased().filter { !$0.isWhitespace }.split(separator: ";").map(String.init)
        var value = text[text.utf8.index(after: colon)...].drop(while: \.isWhitespace)
        while value.last?.isWhitespace == true { value.removeLast() }
        return Property(line: line, name: head.first ?? "", parameters: Array(head.dropFirst()), value: String(value))
    }
}
