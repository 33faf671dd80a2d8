package import CSV

/// A table of any size whose columns are not known in advance. Creating it reads all rows once, to learn what each column holds.
package struct Table: Sendable {
    /// A header that a reader has recognised by its names: its index in ``RowSource/head()``, and whether a row of units follows.
    package typealias KnownHeader = (row: Int, hasUnits: Bool)

    private let source: any RowSource
    private let header: TableHeader?
    /// Whether a comma between digits may be a separator as well as a decimal mark.
    private let hasAmbiguousCommas: Bool
    /// The fewest cells of a row that has one for each column.
    private var narrowestFullRow: Int?
    /// With fewer rows, the shortest cell of a column is too often the last one by chance.
    private static let rowsToCompareMin = 20

    /// The columns, named or not.
    package private(set) var columns: [TableColumn]
    /// The number of rows below the header.
    package private(set) var rowCount = 0
    /// The first of those rows.
    package private(set) var sample: [TableRow] = []

    /// The last cell, if the file ends in it and it is shorter than all cells above it. The file may have been cut there.
    package private(set) var shortLastCell: String?

    /// The format in a few words.
    package var format: String { source.format }
    /// The byte between the fields of a text file.
    package var separator: UInt8? { source.separator }
    /// The cells above the header that are not empty, row by row.
    package var preamble: [[String]] { header?.preamble.map { $0.record.fields.filter { !$0.isEmpty } } ?? [] }

    /// Finds the header and profiles the columns. `marks` decides where the numbers themselves do not. Unless
    /// `refusesTruncated` is false, a file that ends in the middle of a row is an error.
    package init(
        _ source: any RowSource, marks: NumberText.Marks? = nil, header known: KnownHeader? = nil,
        refusesTruncated: Bool = true, progress: ByteSource.Progress
    ) throws {
        self.source = source
        hasAmbiguousCommas = source.separator == UInt8(ascii: ",") && marks != .point
        let head = try source.head()
        let header = source.names == nil ? known.map { TableHeader(head, at: $0) } ?? TableHeader(head) : nil
        self.header = header
        let names = source.names ?? header?.names?.record.fields ?? []
        let widths = head.dropFirst(header?.rowCount ?? 0).map(\.record.fields.count).sorted()
        // More cells than names in a text file are the sign of unquoted decimal commas, and must not become columns.
        let width =
            names.isEmpty || source.separator == nil
            ? max(names.count, widths.dropFirst(widths.count / 2).first ?? 0) : names.count
        let noted = header?.notes(width: width) ?? []
        columns = (0..<width).map { index in
            TableColumn(
                index: index, name: index < names.count ? names[index] : "",
                notes: noted.map { $0[index] }.filter { !$0.isEmpty })
        }
        try profile(refusesTruncated: refusesTruncated, progress: progress)
        let verdicts = NumberEvidence.verdicts(
            columns.map(\.evidence), isCommaSeparated: separator == UInt8(ascii: ","))
        for (index, verdict) in verdicts.enumerated() {
            columns[index].verdict = marks == nil ? verdict : (marks, nil)
        }
    }

    /// Passes the rows below the header to `body`. A header that is repeated, as in joined files, is left out by default.
    package func scan(
        keepsRepeatedHeaders: Bool = false, progress: ByteSource.Progress, _ body: (TableRow) throws -> Void
    ) throws {
        var remaining = header?.rowCount ?? 0
        try source.scan(progress: progress) { row in
            if remaining > 0 {
                remaining -= 1
            } else if keepsRepeatedHeaders || !isHeader(row) {
                try body(row)
            }
            return true
        }
    }

    /// Whether a row repeats the header.
    package func isHeader(_ row: TableRow) -> Bool { row.record.fields == header?.names?.record.fields }

    /// Why the cells of a row cannot be trusted; nil for a good row. A row may have `extraCells` more than the table has columns.
    package func problem(in row: TableRow, extraCells: Int = 0) -> String? {
        // Only in a text file can a surplus cell have shifted the others.
        row.problem
            ?? row.record.problem(
                columns: separator == nil ? .max : columns.count + extraCells,
                narrowest: hasAmbiguousCommas ? narrowestFullRow : nil)
    }

    /// An example such as `1,5`, if each row has a cell too many and an unquoted decimal comma in this column would explain it.
    package func splitNumber(in column: TableColumn) -> String? {
        guard hasAmbiguousCommas, narrowestFullRow ?? 0 > columns.count, column.wholeRange != nil,
            let next = columns.dropFirst(column.index + 1).first, next.wholeRange != nil, next.numbers == column.numbers
        else { return nil }
        return sample.lazy.compactMap { $0.record.splitNumber(at: column.index) }.first
    }

    /// The column of this name, regardless of case and of white space around it.
    package func column(named name: String) -> TableColumn? {
        func words(_ text: String) -> [Substring] { text.lowercased().split(whereSeparator: \.isWhitespace) }
        return columns.first { $0.name == name } ?? columns.first { words($0.name) == words(name) }
    }

    private mutating func profile(refusesTruncated: Bool, progress: ByteSource.Progress) throws {
        var (columns, sample, count, narrowest) = (columns, sample, 0, Int.max)
        var (shortestLast, shortLastCell): (Int, String?) = (.max, nil)
        var narrowestFull: Int?
        try scan(progress: progress) { row in
            let record = row.record
            // A footer has no digit where the data has one.
            var startsLikeData: Bool {
                row[0].first?.isNumber == true || columns.first?.values.contains(row[0]) == true
            }
            let mayBeCut = refusesTruncated && !record.isTerminated
            if mayBeCut, count > 0,
                record.hasUnclosedQuote || record.fields.count < min(narrowest, columns.count) && startsLikeData
            {
                throw FileProblem.truncated("line \(record.line) ends in the middle of a row")
            }
            count += 1
            if record.fields.count > 1 { narrowest = min(narrowest, record.fields.count) }
            if record.fields.count >= columns.count { narrowestFull = min(narrowestFull ?? .max, record.fields.count) }
            if sample.count < min(TableLimits.headRows, 10 * TableLimits.columns / max(1, columns.count)) {
                sample.append(row)
            }
            let last = record.fields.count - 1
            for index in 0..<min(columns.count, record.fields.count) {
                columns[index].add(row, mayBeCut: mayBeCut && index == last && count > 1)
            }
            guard last >= 0, last == columns.count - 1, case let length = row[last].utf8.count else { return }
            if !record.isTerminated, count > Self.rowsToCompareMin, length < shortestLast { shortLastCell = row[last] }
            shortestLast = min(shortestLast, length)
        }
        (self.columns, self.sample, rowCount, self.shortLastCell) = (columns, sample, count, shortLastCell)
        narrowestFullRow = narrowestFull
    }
}
