import CSV
import Tables

/// Fills in the names and labels that a table has only in the first row of each run, as a spreadsheet's merged cells do.
struct MergedCells {
    private var above: [(index: Int, text: String)]

    /// A label that comes back, such as a tariff, is left out on purpose in the rows between.
    init(_ table: Table, layout: ValueLayout) {
        let labels = layout.labels.filter { label in
            label.changes + 1 == label.filled || layout.meters.contains { $0.filled == label.filled }
        }
        above = (layout.meters + labels + [layout.floor].compactMap(\.self))
            .filter { 3 * $0.filled <= table.rowCount && table.sample.first?[$0.index].isEmpty == false }
            .map { ($0.index, "") }
    }

    mutating func fill(_ row: inout TableRow) {
        for (place, cell) in above.enumerated() where cell.index < row.record.fields.count {
            if row[cell.index].isEmpty { row.record.fields[cell.index] = cell.text }
            above[place].text = row[cell.index]
        }
    }
}
