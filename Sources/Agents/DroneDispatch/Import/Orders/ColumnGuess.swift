import CSV
import DroneDispatchRules
import Tables

/// Proposes columns by their values and their order, for a refusal to offer. A file is never read by such a guess.
struct ColumnGuess {
    private static let (origin, destination): ([OrderField], [OrderField]) = (
        [.originLat, .originLon], [.destinationLat, .destinationLon]
    )

    /// `FIELD=COLUMN` for each field, with the placeholder `NAME` where no column fits.
    let pairs: [String]
    /// Whether no columns are left for the origin, which then needs its flag. A row's only place is offered as the destination.
    let hasOnePlace: Bool

    init(_ missing: [OrderField], in table: Table, beside chosen: [OrderField: [TableColumn]], origin: GeoPoint?) {
        let taken = Set(chosen.values.joined().map(\.index))
        let named = table.columns.filter { !taken.contains($0.index) && !$0.values.isEmpty && !$0.name.isEmpty }
        var fields = missing
        if named.contains(where: { Self.fits(.origin, $0) }) {
            fields.replace(Self.origin, with: [.origin])
            fields.replace(Self.destination, with: [.destination])
        }
        var (free, found) = (named, chosen.compactMapValues(\.first))
        for field in fields {
            let other = Self.counterpart(of: field).flatMap { found[$0] }.flatMap { Self.numbers(in: $0).first }
            let known = other ?? [.destinationLat: origin?.latitude, .destinationLon: origin?.longitude][field] ?? nil
            let fitting = free.filter { column in
                Self.fits(field, column) && known.map { abs(Self.numbers(in: column)[0] - $0) < 1 } != false
            }
            let column =
                fitting.first {
                    OrderLabel($0.name)?.bareCoordinate.map { [field, Self.counterpart(of: field)].contains($0) }
                        == true
                } ?? fitting.first
            free.removeAll { $0.index == column?.index }
            found[field] = column
        }
        if (Self.origin + Self.destination).allSatisfy(fields.contains), Self.origin.allSatisfy({ found[$0] != nil }),
            Self.destination.contains(where: { found[$0] == nil })
        {
            for (from, to) in zip(Self.origin, Self.destination) { (found[to], found[from]) = (found[from], nil) }
        }
        hasOnePlace = Self.origin.allSatisfy { fields.contains($0) && found[$0] == nil }
        if hasOnePlace { fields.removeAll(where: Self.origin.contains) }
        pairs = fields.map { "\($0.rawValue)=\(found[$0]?.name ?? "NAME")" }
    }

    /// The same coordinate of the other place.
    private static func counterpart(of field: OrderField) -> OrderField? {
        zip(origin + destination, destination + origin).first { $0.0 == field }?.1
    }

    private static func numbers(in column: TableColumn) -> [Double] {
        column.values.compactMap { NumberText($0)?.value(column.verdict.marks) }
    }

    private static func fits(_ field: OrderField, _ column: TableColumn) -> Bool {
        if field.holdsTimes { return column.holdsTimes }
        if [.origin, .destination].contains(field) {
            return column.numbers == 0 && column.values.allSatisfy { OrderTable.place(inCell: $0)?.isValid == true }
        }
        let numbers = numbers(in: column)
        // Any positive numbers could be weights, so their values show nothing.
        guard numbers.count == column.values.count, field != .weight else { return false }
        let degreesMax = [.originLat, .destinationLat].contains(field) ? 90.0 : 180
        // The places of one city lie within a degree, and need more than one decimal.
        return numbers.allSatisfy { abs($0) <= degreesMax && abs($0 - numbers[0]) < 1 }
            && numbers.contains { $0 != $0.rounded(decimals: 1) }
    }
}
