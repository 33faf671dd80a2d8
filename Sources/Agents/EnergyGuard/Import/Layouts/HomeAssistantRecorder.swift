import CSV
import Tables

/// Reads the download of Home Assistant's energy dashboard, which has a row for each entity and a column for each period.
enum HomeAssistantRecorder {
    private static let labels = ["entity_id", "type", "unit"]
    private static let directions: [String: ChannelMeaning.Direction] = [
        "grid_consumption": .imported, "grid_return": .exported,
    ]

    static func recognizes(_ head: [TableRow]) -> Bool { head.contains(where: isHeader) }

    private static func isHeader(_ row: TableRow) -> Bool {
        row.record.fields.prefix(labels.count).map(Words.folded) == labels && DateText(row[labels.count]) != nil
    }

    /// The rows of the grid are added up, as the dashboard does with tariffs. `--select` chooses any other entity.
    static func record(_ rows: some RowSource, floor: Int, options: MeterFileOptions, progress: ByteSource.Progress)
        throws -> Recording
    {
        var recording = Recording()
        var startsMs: [Int64] = []
        try rows.scan(progress: progress) { row in
            if isHeader(row) {
                startsMs = try row.record.fields.dropFirst(labels.count).filter { !$0.isEmpty }.map(moment)
            } else if !startsMs.isEmpty {
                let direction = directions[Words(row[1]).list.joined(separator: "_")]
                guard let unit = MeterUnit(symbol: row[2]) else {
                    if direction == nil { return true }
                    throw MeterFileRefusal("line \(row.record.line): \(row[2].cited) is not a known unit of energy")
                }
                let meaning = ChannelMeaning(
                    quantity: unit.quantity, unit: unit, direction: direction, form: .usage, isFormDefined: true,
                    tariff: direction == nil ? nil : row[0], isForeign: direction == nil && options.selections.isEmpty)
                let channel = try recording.add(Channel(labels: [row[0], row[1]], meaning: meaning))
                recording.selectors.append(options.choice(selecting: row[0].isEmpty ? row[1] : row[0]))
                for case (let ms, let value?) in zip(startsMs, try values(in: row, count: startsMs.count)) {
                    try recording.append(value, channel: channel, floor: floor, ms: ms, line: row.record.line)
                }
            }
            return true
        }
        guard recording.channels.contains(where: \.meaning.mayBeLoad) else {
            throw MeterFileRefusal(
                "the file is Home Assistant's energy download, but has no row of the grid", recording.selectors)
        }
        recording.stamps = .start
        recording.findings.understood.append("The file is Home Assistant's energy download.")
        recording.finish()
        return try recording.selecting(options)
    }

    private static func moment(_ text: String) throws -> Int64 {
        guard let ms = EnergyTime.milliseconds(text) else {
            throw MeterFileRefusal(
                "expected times in UTC in the header of Home Assistant's energy download, found \(text.cited)")
        }
        return ms
    }

    private static func values(in row: TableRow, count: Int) throws -> [Double?] {
        let (line, cells) = (row.record.line, row.record.fields.dropFirst(labels.count))
        guard cells.count >= count || row.record.isTerminated else {
            throw FileProblem.truncated("line \(line) ends in the middle of a row")
        }
        guard cells.dropFirst(count).allSatisfy(\.isEmpty) else {
            throw MeterFileRefusal("line \(line) has more values than the header has times")
        }
        return try cells.map { text in
            let value = NumberText(text)?.value(text.contains(",") ? .comma : .point)
            guard value != nil || text.isEmpty else {
                throw MeterFileRefusal("line \(line): \(text.cited) is not a number")
            }
            return value
        }
    }
}
