import DroneDispatchRules
import RealData
import Testing
import Wire

struct LinearAssignmentTests {
    /// The least cost by trying everything: each row takes each free column, or none.
    private func leastCost(_ matrix: CostMatrix, row: Int = 0, used: Set<Int> = []) -> (count: Int, cost: Double) {
        guard row < matrix.rows else { return (0, 0) }
        var best = leastCost(matrix, row: row + 1, used: used)
        for column in 0..<matrix.columns where !used.contains(column) && matrix[row, column].isFinite {
            let rest = leastCost(matrix, row: row + 1, used: used.union([column]))
            let found = (count: rest.count + 1, cost: rest.cost + matrix[row, column])
            if found.count > best.count || (found.count == best.count && found.cost < best.cost) { best = found }
        }
        return best
    }

    @Test func smallProblemsAreSolvedAsByTryingEverything() {
        var generator = SplitMix64(seed: 3)
        for _ in 0..<400 {
            let rows = Int.random(in: 1...5, using: &generator)
            var matrix = CostMatrix(rows: rows, columns: .random(in: 1...6, using: &generator))
            for row in 0..<rows {
                for column in 0..<matrix.columns where Int.random(in: 0..<4, using: &generator) > 0 {
                    // Few values, so that many solutions are equal; below zero as with a credit for waiting.
                    matrix[row, column] = Double(Int.random(in: -5...5, using: &generator))
                }
            }
            let found = LinearAssignment.solve(matrix)
            let columns = found.compactMap(\.self)
            #expect(Set(columns).count == columns.count)
            let best = leastCost(matrix)
            #expect(
                columns.count == best.count && LinearAssignment.cost(of: found, in: matrix) == best.cost, "\(matrix)")
        }
    }

    @Test func emptyProblemsHaveNoSolution() {
        #expect(LinearAssignment.solve(CostMatrix(rows: 0, columns: 3)).isEmpty)
        #expect(LinearAssignment.solve(CostMatrix(rows: 2, columns: 0)) == [nil, nil])
        #expect(LinearAssignment.solve(CostMatrix(rows: 2, columns: 2)) == [nil, nil])
    }

    /// Optima as published for the instances of the OR-Library.
    @Test(
        .enabled(if: RealData.has("or-assignment"), Comment(rawValue: RealData.hint)),
        arguments: [("assign100", 305.0), ("assign200", 475), ("assignp800", 2_239)])
    func publishedOptimaAreFound(name: String, optimum: Double) throws {
        let numbers = try RealData.text("or-assignment/\(name).txt.gz").split(whereSeparator: \.isWhitespace).compactMap
        {
            Double($0)
        }
        let size = Int(numbers[0])
        var matrix = CostMatrix(rows: size, columns: size)
        if numbers.count == size * size + 1 {
            for row in 0..<size { for column in 0..<size { matrix[row, column] = numbers[1 + row * size + column] } }
        } else {
            for place in stride(from: 1, to: numbers.count, by: 3) {
                matrix[Int(numbers[place]) - 1, Int(numbers[place + 1]) - 1] = numbers[place + 2]
            }
        }
        let found = LinearAssignment.solve(matrix)
        #expect(found.allSatisfy { $0 != nil } && LinearAssignment.cost(of: found, in: matrix) == optimum)
    }
}
