import CSV
import Tables
import Wire

/// Reads NEM12, the Australian market's format of interval data. A record 200 opens a channel, and each record 300 is a day of it.
struct NEM12Recorder {
    private struct Day {
        let channel: Int
        let startMs: Int64
        let intervalMs: Int64
        let line: Int
        var values: [Double?]
        var isEstimated: Bool
    }

    private static let daysMax = 1_000_000
    /// The market's clock is UTC+10 all year and in every state.
    private static let offsetMs: Int64 = 10 * 3_600_000

    private var recording = Recording()
    private var channels: [[String]: Int] = [:]
    private var current: (channel: Int, intervalMs: Int64, serial: String)?
    private var estimatedDays = 0
    /// The newest update time of each day, by channel, serial number and date. On the day of a swap, both meters have a record.
    private var newest: [[String]: String] = [:]
    private var revisedDays = 0
    /// The day that records 400 may still qualify.
    private var day: Day?

    /// Retailers often leave out the record 100.
    static func recognizes(_ head: [TableRow]) -> Bool {
        let kinds = head.prefix(12).map { $0[0] }
        return zip(kinds, kinds.dropFirst()).contains { $0 == "200" && $1 == "300" }
            || head.first?[1].uppercased() == "NEM12"
    }

    static func record(_ rows: some RowSource, floor: Int, progress: ByteSource.Progress) throws -> Recording {
        var recorder = Self()
        var isOpen = false
        try rows.scan(progress: { try progress($0 / 2) }) { row in
            if row[0] == "200" { try recorder.openChannel(row) }
            if row[0] == "300" { try recorder.recordVersion(row) }
            return true
        }
        recorder.current = nil
        try rows.scan(progress: { try progress((1 + $0) / 2) }) { row in
            if row[0] != "400" { try recorder.closeDay(floor: floor) }
            switch row[0] {
            case "100", "900": isOpen = row[0] == "100"
            case "200": try recorder.openChannel(row)
            case "300": try recorder.openDay(row)
            case "400": try recorder.qualifyIntervals(row)
            default: break
            }
            return true
        }
        try recorder.closeDay(floor: floor)
        guard !isOpen else { throw FileProblem.truncated("the record 900 that ends a NEM12 file is missing") }
        recorder.recording.findings.understood.append("The file is NEM12. Its days are in market time, UTC+10.")
        if recorder.revisedDays > 0 {
            recorder.recording.findings.understood.append(
                "\(recorder.revisedDays) days are replaced by a later version.")
        }
        if recorder.estimatedDays > 0 {
            recorder.recording.findings.warnings.append(
                "\(recorder.estimatedDays) days have estimated or substituted values. They count like the others.")
        }
        recorder.recording.finish()
        return recorder.recording
    }

    private mutating func openChannel(_ row: TableRow) throws {
        let (meter, suffix, symbol) = (row[1], row[4].uppercased(), row[7])
        guard let minutes = Int64(row[8]), (1...60).contains(minutes), 60 % minutes == 0 else {
            throw MeterFileRefusal(
                "line \(row.record.line): the interval length is not a number of minutes: \(row[8].cited)")
        }
        let unit = MeterUnit(symbol: symbol)
        // E is energy that the site draws and B energy that it feeds in. E2 is commonly a controlled load beside E1.
        let direction: ChannelMeaning.Direction? =
            suffix.hasPrefix("E") ? .imported : suffix.hasPrefix("B") ? .exported : suffix.hasPrefix("N") ? .net : nil
        let meaning = ChannelMeaning(
            quantity: unit?.quantity, unit: unit, direction: direction,
            form: unit?.quantity == .power ? .meanPower : .usage,
            isFormDefined: true, tariff: suffix, isForeign: unit == nil || direction == nil)
        let key = [meter, suffix, symbol.lowercased()]
        let channel = try channels[key] ?? recording.add(Channel(labels: [suffix], meter: meter, meaning: meaning))
        (channels[key], current) = (channel, (channel, minutes * 60_000, row[6]))
    }

    /// The update time follows a day's values, its quality, and a reason's code and text.
    private func version(of row: TableRow) -> (key: [String], updated: String)? {
        current.map {
            (["\($0.channel)", $0.serial, row[1]], String(row[5 + Int(CivilTime.dayMs / $0.intervalMs)].prefix(14)))
        }
    }

    private mutating func recordVersion(_ row: TableRow) throws {
        guard let (key, updated) = version(of: row) else { return }
        if newest[key] ?? updated != updated { revisedDays += 1 }
        newest[key] = max(updated, newest[key] ?? "")
        guard newest.count <= Self.daysMax else {
            throw MeterFileRefusal("the file has more than \(Self.daysMax) days of channels: split it")
        }
    }

    private mutating func openDay(_ row: TableRow) throws {
        let line = row.record.line
        guard let current, let midnightMs = DateText(row[1])?.start.localMs(.dayFirst) else {
            throw MeterFileRefusal("line \(line): a record 300 needs a date, and a record 200 before it")
        }
        let count = Int(CivilTime.dayMs / current.intervalMs)
        let values = (2..<2 + count).compactMap { NumberText(row[$0])?.value(row[$0].contains(",") ? .comma : .point) }
        let quality = row[2 + count].first
        guard values.count == count, quality?.isLetter == true else {
            guard row.record.isTerminated else {
                throw FileProblem.truncated("line \(line) ends in the middle of a day")
            }
            throw MeterFileRefusal("line \(line): expected \(count) values and then a quality flag")
        }
        // N marks a day without data.
        guard quality != "N", let (key, updated) = version(of: row), newest[key] == updated else { return }
        day = Day(
            channel: current.channel, startMs: midnightMs - Self.offsetMs, intervalMs: current.intervalMs, line: line,
            values: values, isEstimated: quality != "A" && quality != "V")
    }

    /// A record 400 gives the quality of a range of the day's intervals, counted from 1.
    private mutating func qualifyIntervals(_ row: TableRow) throws {
        if !["A", "N"].contains(row[3].prefix(1)) { day?.isEstimated = true }
        guard let count = day?.values.count, row[3].first == "N" else { return }
        guard let first = Int(row[1]), let last = Int(row[2]), 1 <= first, first <= last, last <= count else {
            throw MeterFileRefusal(
                "line \(row.record.line): a record 400 needs a range of intervals from 1 to \(count)")
        }
        for index in first...last { day?.values[index - 1] = nil }
    }

    private mutating func closeDay(floor: Int) throws {
        guard let day = day.take() else { return }
        if day.isEstimated { estimatedDays += 1 }
        for case (let index, let value?) in day.values.enumerated() {
            try recording.append(
                value, channel: day.channel, floor: floor, ms: day.startMs + Int64(index) * day.intervalMs,
                lengthMs: day.intervalMs, line: day.line)
        }
    }
}
