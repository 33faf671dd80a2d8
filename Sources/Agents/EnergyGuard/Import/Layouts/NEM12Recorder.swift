import CSV
import Tables
import Wire

/// Reads NEM12, the Australian market's format of interval data. A record 200 opens a channel, and each record 300 is a day of it.
struct NEM12Recorder {
    /// The market's clock is UTC+10 all year and in every state.
    private static let offsetMs: Int64 = 10 * 3_600_000

    private var recording = Recording()
    private var channels: [[String]: Int] = [:]
    private var current: (channel: Int, intervalMs: Int64)?
    private var estimatedDays = 0

    /// Retailers often leave out the record 100.
    static func recognizes(_ head: [TableRow]) -> Bool {
        let kinds = head.prefix(12).map { $0[0] }
        return zip(kinds, kinds.dropFirst()).contains { $0 == "200" && $1 == "300" }
            || head.first?[1].uppercased() == "NEM12"
    }

    static func record(_ rows: some RowSource, floor: Int, progress: ByteSource.Progress) throws -> Recording {
        var recorder = Self()
        var isOpen = false
        try rows.scan(progress: progress) { row in
            switch row[0] {
            case "100", "900": isOpen = row[0] == "100"
            case "200": try recorder.openChannel(row)
            case "300": try recorder.addDay(row, floor: floor)
            default: break
            }
            return true
        }
        guard !isOpen else { throw FileProblem.truncated("the record 900 that ends a NEM12 file is missing") }
        recorder.recording.findings.understood.append("The file is NEM12. Its days are in market time, UTC+10.")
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
        (channels[key], current) = (channel, (channel, minutes * 60_000))
    }

    private mutating func addDay(_ row: TableRow, floor: Int) throws {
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
        guard quality != "N" else { return }
        if quality != "A" { estimatedDays += 1 }
        for (index, value) in values.enumerated() {
            let ms = midnightMs - Self.offsetMs + Int64(index) * current.intervalMs
            try recording.append(
                value, channel: current.channel, floor: floor, ms: ms, lengthMs: current.intervalMs, line: line)
        }
    }
}
