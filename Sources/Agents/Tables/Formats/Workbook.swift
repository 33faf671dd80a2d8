import CSV

/// An XLSX workbook (ECMA-376). Its sheets are read in chunks; only the texts that cells share are held in memory.
package struct Workbook: Sendable {
    /// One sheet.
    package struct Sheet: RowSource {
        package let name: String
        fileprivate let path: String
        fileprivate let parts: Parts

        package var format: String { "sheet \"\(name)\" of a workbook" }

        /// Reads the rows. A cell that is formatted as a date or a time becomes ISO 8601 text.
        package func scan(progress: ByteSource.Progress, _ body: (TableRow) throws -> Bool) throws {
            var row = TableRow(CSVRecords.Record(line: 0))
            var (column, type, style, text, isPhonetic) = (0, "", 0, "", false)
            try parts.read(path, progress: progress) { event in
                switch event {
                case .start("row", let attributes):
                    let line = attributes["r"].flatMap { UInt32($0) }.map(Int.init) ?? row.record.line + 1
                    (row, column) = (TableRow(CSVRecords.Record(line: line)), -1)
                    row.isHidden = ["1", "true"].contains(attributes["hidden"])
                case .start("c", let attributes):
                    column = attributes["r"].flatMap(Self.column) ?? column + 1
                    (type, style, text) = (attributes["t"] ?? "n", attributes["s"].flatMap { Int($0) } ?? 0, "")
                case .start("rPh", _): isPhonetic = true
                case .end("rPh", _): isPhonetic = false
                case .end("v", let value), .end("t", let value):
                    if !isPhonetic, text.utf8.count < TableLimits.rowBytes { text += value }
                case .end("c", _) where !text.isEmpty: try append(text, type: type, style: style, at: column, to: &row)
                case .end("row", _) where !row.isBlank: return try body(row)
                default: break
                }
                return true
            }
        }

        /// The first range, such as `B2:B3`, that merges several rows from `line` on in one of the columns. Only its first row has the value.
        package func firstMergedRows(in columns: Set<Int>, from line: Int) throws -> String? {
            var found: String?
            try parts.read(path) { event in
                guard case .start("mergeCell", let attributes) = event, let range = attributes["ref"] else {
                    return true
                }
                let lines = range.split(separator: ":").compactMap { Int($0.drop(while: \.isLetter)) }
                if lines.count == 2, line <= lines[0], lines[0] < lines[1],
                    Self.column(range).map(columns.contains) == true
                {
                    found = range
                }
                return found == nil
            }
            return found
        }

        private func append(_ value: String, type: String, style: Int, at column: Int, to row: inout TableRow) throws {
            guard (row.record.fields.count..<TableLimits.columns + 1).dropLast().contains(column) else {
                throw FileProblem("the workbook is damaged: the cells of row \(row.record.line) are out of order")
            }
            var text = value
            if type == "s" {
                text = try parts.sharedText(Int(value) ?? -1)
            } else if type == "n", let date = parts.dateText(value, style: style) {
                text = date
            } else if type == "n" {
                row.storedNumbers.insert(column)
                row.formatUnits[column] = parts.units[style]
            }
            var trimmed = text.prefix(1_000).drop(while: \.isWhitespace)
            while trimmed.last?.isWhitespace == true { trimmed.removeLast() }
            row.record.fields += repeatElement("", count: column - row.record.fields.count)
            row.record.fields.append(String(trimmed))
        }

        /// The index of the column in a reference such as `AB12`.
        private static func column(_ reference: String) -> Int? {
            let letters = reference.utf8.prefix(4).prefix { (0x41...0x5A).contains($0) }
            return letters.isEmpty ? nil : letters.reduce(0) { 26 * $0 + Int($1) - 0x40 } - 1
        }
    }

    /// The sheets that are not hidden.
    package let sheets: [Sheet]

    /// Reads the list of sheets, the shared texts and the number formats.
    package init(_ source: ByteSource) throws {
        var parts = Parts(archive: try ZipArchive(source))
        guard parts.archive.isWorkbook else {
            throw FileProblem(
                "the file is a ZIP archive but not an XLSX workbook: unpack it, or save it as XLSX or CSV")
        }
        var paths: [String: String] = [:]
        for (_, relationship) in try parts.elements(["Relationship"], in: "xl/_rels/workbook.xml.rels") {
            guard let id = relationship["Id"], let target = relationship["Target"] else { continue }
            let path = target.hasPrefix("/") ? String(target.dropFirst()) : "xl/" + target
            paths[id] = path
            if relationship["Type"]?.hasSuffix("/sharedStrings") == true { try parts.loadSharedTexts(path) }
            if relationship["Type"]?.hasSuffix("/styles") == true { try parts.loadStyles(path) }
        }
        let listed = try parts.elements(["sheet", "workbookPr"], in: "xl/workbook.xml").map(\.attributes)
        parts.countsFrom1904 = listed.contains { ["1", "true"].contains($0["date1904"]) }
        sheets = listed.compactMap { sheet in
            guard let name = sheet["name"], let path = sheet["id"].flatMap({ paths[$0] }),
                sheet["state"] ?? "visible" == "visible"
            else { return nil }
            return Sheet(name: name, path: path, parts: parts)
        }
    }
}

/// The parts of a workbook that its sheets refer to.
private struct Parts: Sendable {
    let archive: ZipArchive
    var countsFrom1904 = false
    private var sharedBytes: [UInt8] = []
    private var sharedEnds: [UInt32] = []
    /// By the index of a cell's style; nil for a style of plain numbers.
    private var dateFormats: [SerialDate.Format?] = []
    /// The unit that a style shows after a number, by the style's index.
    private(set) var units: [Int: String] = [:]

    init(archive: ZipArchive) { self.archive = archive }

    func read(_ path: String, progress: ByteSource.Progress = { _ in }, _ body: (XMLReader.Event) throws -> Bool) throws
    {
        try XMLReader.read(archive.contents(of: path), progress: progress) { event, _ in try body(event) }
    }

    func elements(_ names: Set<String>, in path: String) throws -> [(name: String, attributes: XMLReader.Attributes)] {
        var found: [(name: String, attributes: XMLReader.Attributes)] = []
        try read(path) { event in
            if case .start(let name, let attributes) = event, names.contains(name) { found.append((name, attributes)) }
            guard found.count <= TableLimits.archiveEntries else {
                throw FileProblem("the workbook has more than \(TableLimits.archiveEntries) entries in \(path)")
            }
            return true
        }
        return found
    }

    mutating func loadSharedTexts(_ path: String) throws {
        var (bytes, ends, isPhonetic): ([UInt8], [UInt32], Bool) = ([], [], false)
        try read(path) { event in
            switch event {
            case .start("rPh", _): isPhonetic = true
            case .end("rPh", _): isPhonetic = false
            case .end("t", let text) where !isPhonetic: bytes += text.utf8
            case .end("si", _): ends.append(UInt32(bytes.count))
            default: break
            }
            guard bytes.count + 4 * ends.count <= TableLimits.sharedTextBytes else {
                throw FileProblem(
                    "the workbook's texts expand to more than \(TableLimits.sharedTextBytes >> 20) MiB: save its table as CSV"
                )
            }
            return true
        }
        (sharedBytes, sharedEnds) = (bytes, ends)
    }

    mutating func loadStyles(_ path: String) throws {
        var codes: [String: String] = [:]
        var isInCellStyles = false
        for (name, attributes) in try elements(["numFmt", "cellXfs", "cellStyleXfs", "xf"], in: path) {
            let id = attributes["numFmtId"] ?? "0"
            switch name {
            case "numFmt": codes[id] = attributes["formatCode"]
            case "xf" where isInCellStyles:
                units[dateFormats.count] = codes[id].flatMap(Self.unit(inFormat:))
                dateFormats.append(
                    codes[id].map(SerialDate.Format.init(code:)) ?? SerialDate.Format(builtIn: Int(id) ?? 0))
            default: isInCellStyles = name == "cellXfs"
            }
        }
    }

    /// The unit of a format code such as `0.0 "kg"`. A comma before it scales the number, so the stored one has another unit.
    private static func unit(inFormat code: String) -> String? {
        let positive = code.prefix { $0 != ";" }.replacing("General", with: "0")
        guard let digit = positive.lastIndex(where: { "0#?".contains($0) }) else { return nil }
        let unit = positive[digit...].dropFirst().filter { !"\"\\_".contains($0) && !$0.isWhitespace }
        return (1...5).contains(unit.count) && unit.allSatisfy { $0.isLetter || "°³".contains($0) } ? String(unit) : nil
    }

    func sharedText(_ index: Int) throws(FileProblem) -> String {
        guard sharedEnds.indices.contains(index) else {
            throw FileProblem("the workbook is damaged: a cell's text is missing")
        }
        let start = index == 0 ? 0 : Int(sharedEnds[index - 1])
        return String(decoding: sharedBytes[start..<Int(sharedEnds[index])].prefix(4_000), as: UTF8.self)
    }

    func dateText(_ value: String, style: Int) -> String? {
        guard dateFormats.indices.contains(style), let format = dateFormats[style], let days = Double(value) else {
            return nil
        }
        return SerialDate.text(days, format: format, countsFrom1904: countsFrom1904)
    }
}
