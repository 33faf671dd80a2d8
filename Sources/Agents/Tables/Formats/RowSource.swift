package import CSV

/// One row of a table in any format.
package struct TableRow: Sendable {
    package var record: CSVRecords.Record
    /// The columns whose cells the format stores as numbers. Their decimal mark is a point in every locale.
    package var storedNumbers: Set<Int> = []
    /// The units that cell formats show after stored numbers, by column.
    var formatUnits: [Int: String] = [:]
    /// Whether a sheet hides the row, as a filter does.
    package var isHidden = false
    /// Why the line is not a row at all.
    package var problem: String?

    package init(_ record: CSVRecords.Record) { self.record = record }

    /// The text of a cell; empty where the row ends before it.
    package subscript(_ column: Int) -> String { column < record.fields.count ? record.fields[column] : "" }

    var isBlank: Bool { problem == nil && record.fields.allSatisfy(\.isEmpty) }
}

/// Rows that can be read many times: a text file, a sheet, or JSON documents.
package protocol RowSource: Sendable {
    /// The format in a few words, such as `text separated by semicolons`.
    var format: String { get }
    /// The names of the columns, if the format has them apart from its rows.
    var names: [String]? { get }
    /// The byte between the fields of a text file.
    var separator: UInt8? { get }
    /// Passes the rows that are not blank to `body`, until it returns false.
    func scan(progress: ByteSource.Progress, _ body: (TableRow) throws -> Bool) throws
}

extension RowSource {
    /// Most formats have their header in a row.
    package var names: [String]? { nil }
    /// Most formats have no separator.
    package var separator: UInt8? { nil }

    /// The first rows, up to ``TableLimits/headRows``.
    package func head() throws -> [TableRow] {
        var (rows, cells): ([TableRow], Int) = ([], 0)
        try scan(progress: { _ in }) { row in
            rows.append(row)
            cells += row.record.fields.count
            return rows.count < TableLimits.headRows && cells < 10 * TableLimits.columns
        }
        return rows
    }
}
