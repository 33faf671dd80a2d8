import Tables

/// What a numeric column amounts to, in its own unit and in the order of the rows, whether or not the import uses it.
struct ColumnTotal: Sendable {
    /// The name by which a flag finds the column.
    let name: String
    let column: TableColumn
    private(set) var sum = 0.0
    /// The sum in which a run of equal values counts once.
    private var sumOfRuns = 0.0
    private var moves = (rises: 0, falls: 0, net: 0.0)
    private var previous: Double?

    init(_ column: TableColumn, name: String) { (self.column, self.name) = (column, name) }

    mutating func add(_ row: TableRow) {
        guard let value = column.measurement(in: row)?.value else { return }
        defer { previous = value }
        sum += value
        guard value != previous else { return }
        sumOfRuns += value
        guard let previous else { return }
        if value > previous { moves.rises += 1 } else { moves.falls += 1 }
        moves.net = moves.net + value - previous
    }

    /// The flag that makes the column the consumption, with its total. The rows of a register may be in either order.
    var choice: MeterFileRefusal.Choice {
        let isPower = ChannelMeaning([column.name]).quantity == .power
        guard isPower || !isMonotonic else {
            return .init(.energy, name, "moves by \(abs(moves.net).thousandths)")
        }
        return .init(isPower ? .meanPower : .usage, name, "sums to \(sum.thousandths)")
    }

    private var isMonotonic: Bool { 10 * min(moves.rises, moves.falls) <= max(moves.rises, moves.falls) }

    /// Whether the column moves one way by about this amount, perhaps in another unit.
    func isRegister(risingBy amount: Double) -> Bool {
        isMonotonic && [1, 1e3, 1e-3].contains { abs(abs(moves.net) * $0 - amount) <= 0.1 * amount }
    }

    /// Whether each row repeats the total of several rows of another column, as a day's total beside its hours does.
    func repeatsTotals(of other: Self) -> Bool {
        sum > 2.5 * other.sum && other.sum > 0 && abs(sumOfRuns - other.sum) <= 0.25 * other.sum
    }
}
