import CSV

/// The first rows of a text as one separator divides them, for comparison with the other separators.
struct TrialSplit {
    let separator: UInt8
    /// `typedBytes` counts the text in cells that are numbers or dates.
    let score: (typedBytes: Int, cells: Int)
    /// Without the blank ones.
    private let rows: [(cells: [String], typedBytes: Int)]

    init(_ text: [UInt8], at separator: UInt8) {
        let all = CSVRecords(text, separator: separator).prefix(TableLimits.headRows).map { record in
            let typed = record.fields.filter { CellKind($0) != .text }
            return (cells: record.fields, typedBytes: typed.reduce(0) { $0 + $1.utf8.count })
        }
        self.separator = separator
        score = (all.reduce(0) { $0 + $1.typedBytes }, all.reduce(0) { $0 + $1.cells.count })
        rows = all.filter { !$0.cells.allSatisfy(\.isEmpty) }
    }

    /// Whether this separator divides a header and its rows, and explains the better score of a rival that leaves that header whole.
    ///
    /// The rival may owe its score to rows that it does not divide, because `2026-01-01,12.25` is also a time. Or it is the comma,
    /// and most of its rows have it inside this table's cells, as in `41.9051, 12.4701`.
    func overrules(_ rival: TrialSplit) -> Bool {
        guard rival.separator != separator else { return false }
        let hasRival = rows.map { row in row.cells.contains { $0.utf8.contains(rival.separator) } }
        let rowsWithRival = hasRival.count { $0 }
        return rows.indices.contains { header in
            let width = rows[header].cells.count
            guard width > 1, rows[header].typedBytes == 0, !hasRival[header] else { return false }
            let block = rows.indices.dropFirst(header + 1).prefix { rows[$0].cells.count > 1 }
            let full = block.filter { rows[$0].cells.count == width }
            if full.reduce(0, { $0 + rows[$1].typedBytes }) > rival.typedBytesOfDividedRows { return true }
            let explained = full.count { hasRival[$0] }
            return rival.separator == UInt8(ascii: ",") && explained > 0 && 2 * explained >= rowsWithRival
        }
    }

    private var typedBytesOfDividedRows: Int { rows.reduce(0) { $0 + ($1.cells.count > 1 ? $1.typedBytes : 0) } }
}
