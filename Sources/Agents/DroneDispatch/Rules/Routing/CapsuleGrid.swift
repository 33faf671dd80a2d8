/// A uniform grid that finds the capsules near a place or along a leg. The outermost cells reach to infinity.
struct CapsuleGrid: Sendable {
    /// Cells along one side, at most.
    private static let sideMax = 1_024.0

    let capsules: [Capsule]
    private let origin: Vector
    private let cellM: Double
    private let columns: Int
    private let rows: Int
    /// The capsules of cell `c` are `members[starts[c]..<starts[c + 1]]`.
    private var starts: [Int32] = []
    private var members: [Int32] = []

    init(_ capsules: [Capsule]) {
        self.capsules = capsules
        var box = Box()
        for capsule in capsules {
            box.include(capsule.a)
            box.include(capsule.b)
        }
        let count = Double(max(1, capsules.count))
        let size = capsules.isEmpty ? Vector(x: 0, y: 0) : box.high - box.low
        // About four cells for each capsule, but none so small that a typical capsule fills many.
        let meanSize = capsules.reduce(0) { $0 + max($1.radius, ($1.b - $1.a).length / 2) } / count
        let longSide = max(size.x, size.y) / min(Self.sideMax, 4 * count)
        cellM = max((size.x * size.y / count).squareRoot() / 2, meanSize, longSide, 0.01)
        origin = capsules.isEmpty ? size : box.low
        (columns, rows) = (Int(size.x / cellM) + 1, Int(size.y / cellM) + 1)

        var ends = [Int32](repeating: 0, count: columns * rows + 1)
        for capsule in capsules { forEachCell(of: capsule) { ends[$0] += 1 } }
        for cell in ends.indices.dropFirst() { ends[cell] += ends[cell - 1] }
        var filled = [Int32](repeating: 0, count: Int(ends[columns * rows]))
        for index in capsules.indices.reversed() {
            forEachCell(of: capsules[index]) { cell in
                ends[cell] -= 1
                filled[Int(ends[cell])] = Int32(index)
            }
        }
        (starts, members) = (ends, filled)
    }

    /// The index of the first capsule that shares a cell with `probe` and passes the test.
    ///
    /// Cells are visited from `probe.a` to `probe.b`. A capsule is tested once for each shared cell.
    @inline(__always)
    func first(near probe: Capsule, where isWanted: (Int) -> Bool) -> Int? {
        var found: Int?
        visitCells(of: probe) { cell in
            var place = Int(starts[cell])
            while place < starts[cell + 1], found == nil {
                if isWanted(Int(members[place])) { found = Int(members[place]) }
                place += 1
            }
            return found == nil
        }
        return found
    }

    /// The indices of the capsules that share a cell with `probe` and pass the test, ascending and without repeats.
    func all(near probe: Capsule, where isWanted: (Int) -> Bool) -> [Int] {
        var found: [Int] = []
        _ = first(near: probe) { index in
            if isWanted(index) { found.append(index) }
            return false
        }
        return found.count > 1 ? Set(found).sorted() : found
    }

    private func forEachCell(of capsule: Capsule, _ body: (Int) -> Void) {
        visitCells(of: capsule) { cell in
            body(cell)
            return true
        }
    }

    /// Visits every cell that the capsule touches, and a few more, for as long as `visit` returns true.
    @inline(__always)
    private func visitCells(of capsule: Capsule, _ visit: (Int) -> Bool) {
        let (a, along) = ((capsule.a - origin) * (1 / cellM), (capsule.b - capsule.a) * (1 / cellM))
        // The millionth of a cell absorbs rounding.
        let radius = capsule.radius / cellM + 1e-6
        let (north, east) = (along.y < 0 ? -1.0 : 1.0, along.x < 0 ? -1.0 : 1.0)
        let lastRow = index(a.y + along.y + north * radius, of: rows)
        var row = index(a.y - north * radius, of: rows)
        while true {
            // The shares of the segment between which it is within `radius` of this row.
            var (enters, leaves) = (0.0, 1.0)
            if along.y != 0 {
                let low = ((row == 0 ? -.infinity : Double(row) - radius) - a.y) / along.y
                let high = ((row == rows - 1 ? .infinity : Double(row + 1) + radius) - a.y) / along.y
                (enters, leaves) = (max(0, min(low, high, 1)), min(1, max(low, high, 0)))
            }
            let lastColumn = index(a.x + along.x * leaves + east * radius, of: columns)
            var column = index(a.x + along.x * enters - east * radius, of: columns)
            while true {
                guard visit(row * columns + column) else { return }
                if column == lastColumn { break }
                column += column < lastColumn ? 1 : -1
            }
            if row == lastRow { return }
            row += row < lastRow ? 1 : -1
        }
    }

    private func index(_ coordinate: Double, of count: Int) -> Int {
        coordinate > 0 ? Int(min(coordinate, Double(count - 1))) : 0
    }
}
