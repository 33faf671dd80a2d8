import Tables

/// The formats of meters' files, in the order in which they are tried. Rows that none of them recognises are a plain table.
struct FileRecorders {
    let options: MeterFileOptions
    let nowMs: Int64

    func record(_ source: ByteSource, _ format: FileFormat, progress: ByteSource.Progress) throws -> Recording {
        if format == .xml {
            let recording = try GreenButtonRecorder.record(source, floor: floorOfFixedFormat(), progress: progress)
            return try recording.selecting(options)
        }
        if let recording = try capture(source, format, progress: progress) { return recording }
        guard format == .json else { return try record(DelimitedText(source), progress: progress) }
        let rows = try JSONRows(JSONDocuments(source)) { try progress($0 / 3) }
        return try record(rows) { try progress((1 + 2 * $0) / 3) }
    }

    /// Also reads the sheets of a workbook.
    func record(_ rows: some RowSource, progress: ByteSource.Progress) throws -> Recording {
        let head = try rows.head()
        if HomeAssistantRecorder.recognizes(head) {
            return try HomeAssistantRecorder.record(
                rows, floor: floorOfFixedFormat(), options: options, progress: progress)
        }
        guard head.first?[1].uppercased() != "NEM13" else {
            throw MeterFileRefusal(
                "the file is NEM13, a format of occasional register readings that is not read: ask for NEM12 interval data"
            )
        }
        if NEM12Recorder.recognizes(head) {
            return try NEM12Recorder.record(rows, floor: floorOfFixedFormat(), progress: progress).selecting(options)
        }
        let table = try Table(rows, marks: options.decimal) { try progress($0 / 2) }
        return try TableRecorder.record(table, options: options) { try progress((1 + $0) / 2) }
    }

    /// Lines of plain JSON with unknown names are a table, and lines with a topic are not.
    private func capture(_ source: ByteSource, _ format: FileFormat, progress: ByteSource.Progress) throws -> Recording?
    {
        let (lines, isText) = (TextLines(source), format == .text)
        guard !options.namesColumns || isText, options[.floorColumn] == nil,
            CaptureRecorder.recognizes(lines, orScript: isText)
        else { return nil }
        guard let floor = options.floor else { throw MeterFileRefusal.withoutFloor }
        let recording = try CaptureRecorder.record(
            lines, floor: floor, options: options, nowMs: nowMs, progress: progress)
        guard recording != nil || format == .json else {
            throw MeterFileRefusal(
                "the messages have no times: capture them with mosquitto_sub -F '%I %t %p', or pipe them in as they arrive"
            )
        }
        return try recording?.selecting(options)
    }

    private func floorOfFixedFormat() throws(MeterFileRefusal) -> Int {
        guard !options.namesColumns else {
            throw MeterFileRefusal("the file's format defines its fields: name no columns")
        }
        guard let floor = options.floor else { throw .withoutFloor }
        return floor
    }
}
