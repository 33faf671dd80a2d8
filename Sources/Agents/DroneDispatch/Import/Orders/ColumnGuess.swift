import CSV
import DroneDispatchRules
import Tables

/// Proposes columns by their values and their order, for a refusal to offer. A file is never read by such a guess.
enum ColumnGuess {
    /// Returns `FIELD=COLUMN` for each field, with the placeholder `NAME` where no column fits.
    static func pairs(for missing: [OrderField], in table: Table, excluding taken: Set<Int>) -> [String] {
        var free = table.columns.filter { !taken.contains($0.index) && !$0.values.isEmpty && !$0.name.isEmpty }
        var fields = missing
        if free.contains(where: { fits(.origin, $0) }) {
            fields.replace([.originLat, .originLon], with: [.origin])
            fields.replace([.destinationLat, .destinationLon], with: [.destination])
        }
        return fields.map { field in
            let fitting = free.filter { fits(field, $0) }
            // Whole numbers may be ids or quantities, and ids usually come first.
            let column = field == .weight ? fitting.first { $0.wholeRange == nil } ?? fitting.last : fitting.first
            free.removeAll { $0.index == column?.index }
            return "\(field.rawValue)=\(column?.name ?? "NAME")"
        }
    }

    private static func fits(_ field: OrderField, _ column: TableColumn) -> Bool {
        if field.holdsTimes { return column.holdsTimes }
        if [.origin, .destination].contains(field) {
            return column.numbers == 0 && column.values.allSatisfy { OrderTable.place(inCell: $0)?.isValid == true }
        }
        let numbers = column.values.compactMap { NumberText($0)?.value(column.verdict.marks) }
        guard numbers.count == column.values.count else { return false }
        // Brackets may name a unit that would be misread as kilograms.
        if field == .weight { return numbers.allSatisfy { $0 > 0 } && !column.name.contains { "([".contains($0) } }
        let degreesMax = [.originLat, .destinationLat].contains(field) ? 90.0 : 180
        // The places of one city lie within a degree, and need more than one decimal.
        return numbers.allSatisfy { abs($0) <= degreesMax && abs($0 - numbers[0]) < 1 }
            && numbers.contains { $0 != $0.rounded(decimals: 1) }
    }
}
