import CSV

/// Finds the header among the first rows of a table, below any titles and account details.
struct TableHeader {
    /// The rows above the header.
    private(set) var preamble: [TableRow] = []
    /// Nil for a table without a header.
    private(set) var names: TableRow?
    /// A row of units below the names.
    private(set) var units: TableRow?
    /// How many rows come before the data.
    private(set) var rowCount = 0

    /// A summary above the header may have this many rows that look like data.
    private static let summaryRowsMax = 2

    /// Takes the header that a reader has recognised.
    init(_ rows: [TableRow], at known: Table.KnownHeader) {
        units = known.hasUnits ? rows[known.row + 1] : nil
        (preamble, names) = (Array(rows[..<known.row]), rows[known.row])
        rowCount = known.row + (known.hasUnits ? 2 : 1)
    }

    /// The header is the last row of labels above the data. A row of data is told by its anchor: the first column that mostly holds
    /// dates, or else numbers.
    init(_ rows: [TableRow]) {
        let kinds = rows.map { $0.record.fields.prefix(64).map(CellKind.init) }
        func mostly(_ kind: CellKind) -> [Int] {
            let counts = (0..<64).map { column in kinds.count { column < $0.count && $0[column] == kind } }
            return counts.indices.filter { counts[$0] > 0 && 2 * counts[$0] > counts.max() ?? 0 }
        }
        let (dates, numbers) = (mostly(.date), mostly(.number))
        guard let anchor = dates.first ?? numbers.first else {
            names = rows.first
            rowCount = min(1, rows.count)
            return
        }
        func kind(_ row: Int, _ column: Int) -> CellKind { column < kinds[row].count ? kinds[row][column] : .empty }
        let data = rows.indices.filter { kind($0, anchor) == (dates.isEmpty ? .number : .date) }
        let limit = data[min(Self.summaryRowsMax, data.count - 1)]
        func isLabels(_ row: Int) -> Bool {
            let cells = rows[row].record.fields.filter { !$0.isEmpty }
            guard !data.contains(row), cells.count >= 2 else { return false }
            // Columns may be numbered, as the hours of a day are.
            let isNumbered = cells.count > 20 && Set(cells).count > cells.count - 5
            return isNumbered || !numbers.contains { kind(row, $0) == .number }
        }
        func isUnits(_ row: Int) -> Bool {
            let cell = rows[row][anchor].lowercased()
            let isPattern =
                cell.isEmpty || cell.hasPrefix("[") || cell.hasPrefix("(") || cell.contains("yy") || cell == "-"
            return isPattern && !kinds[row].contains(.number) && !kinds[row].contains(.date)
        }
        let labels = (0..<limit).filter(isLabels)
        let firstData = data[0]
        // A column may be named by a meter's number, or have no name.
        let above = firstData > 0 && kinds[firstData - 1].count > 1 ? firstData - 1 : nil
        guard
            var header = labels.last(where: {
                row in row < firstData || !rows[..<firstData].contains { $0.record.fields == rows[row].record.fields }
            }) ?? above
        else {
            preamble = Array(rows[..<firstData])
            rowCount = firstData
            return
        }
        if header > 0, isUnits(header), labels.contains(header - 1),
            !(rows[header - 1][anchor] + rows[header][anchor]).isEmpty
        {
            header -= 1
        }
        if header + 1 < rows.count, isUnits(header + 1) { units = rows[header + 1] }
        (preamble, names, rowCount) = (Array(rows[..<header]), rows[header], header + (units == nil ? 1 : 2))
    }

    /// The row of units, and then the rows above the header, nearest first. A title over a group of columns, as merged cells leave
    /// it, is repeated for each of them.
    func notes(width: Int) -> [[String]] {
        var above = preamble.reversed().map { row in (0..<width).map { row[$0] } }
        if let nearest = above.first, nearest.first == "", nearest.count(where: { !$0.isEmpty }) > 1 {
            for index in nearest.indices.dropFirst() where nearest[index].isEmpty {
                above[0][index] = above[0][index - 1]
            }
        }
        return (units.map { row in [(0..<width).map { row[$0] }] } ?? []) + above
    }
}
