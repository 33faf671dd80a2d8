import Tables

/// Finds the columns of text that can tell rows of the same time apart. A meter's name does that, and its status does not.
///
/// Only neighbouring rows are compared, so a column is ruled out only in a file that is sorted by time.
struct RowSeparators {
    private let columns: [TableColumn]
    private var previous: (ms: Int64, row: TableRow)?
    private var rises = 0
    private var falls = 0
    /// The times that several neighbouring rows have.
    private var sharedTimes = 0
    private var isTimeShared = false
    /// For each column, how often its cell changed while the time did not.
    private var changes: [Int]

    init(_ columns: [TableColumn]) {
        self.columns = columns
        changes = columns.map { _ in 0 }
    }

    var separating: [TableColumn] {
        guard min(rises, falls) == 0 else { return columns }
        return zip(columns, changes).filter { 2 * $1 >= sharedTimes }.map(\.0)
    }

    mutating func add(_ row: TableRow, atMs ms: Int64) {
        guard !columns.isEmpty, let before = exchange(&previous, with: (ms, row)) else { return }
        defer { isTimeShared = ms == before.ms }
        if ms > before.ms { rises += 1 }
        if ms < before.ms { falls += 1 }
        guard ms == before.ms else { return }
        if !isTimeShared { sharedTimes += 1 }
        for (place, column) in columns.enumerated() where row[column.index] != before.row[column.index] {
            changes[place] += 1
        }
    }
}
