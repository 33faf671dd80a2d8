import ArgumentParser
import CommandKit
import DroneDispatchRules
import Settings
import WireTransport

/// `stormo bench assignment`: solves an assignment problem with what the dispatcher uses.
struct AssignmentBenchCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "assignment", abstract: "Solve an assignment problem, and print its cost and the time it took.",
        discussion: """
            FILE is in the format of the OR-Library: the size n, then n × n costs, or lines `i j cost` with the pairs that are \
            allowed. Without a file, a random problem of --size with costs from 1 to 100 is solved.
            """)

    @Argument(help: "The problem.") var file: String?
    @Option(help: "Rows and columns of a random problem.") var size = 1_000
    @OptionGroup var format: OutputOptions

    private static let bytesMax = 256 << 20
    private static let sizeMax = 10_000

    func run() throws {
        let matrix: CostMatrix
        if let file {
            matrix = try Self.problem(Files.read(file, bytesMax: Self.bytesMax), path: file)
        } else {
            guard (1...Self.sizeMax).contains(size) else { throw ValidationError("--size is 1 to \(Self.sizeMax)") }
            var costs = CostMatrix(rows: size, columns: size)
            for row in 0..<size { for column in 0..<size { costs[row, column] = Double(Int.random(in: 1...100)) } }
            matrix = costs
        }
        let start = SystemClock.monotonicMs
        let columns = LinearAssignment.solve(matrix)
        let report = Report(
            size: matrix.rows, assigned: columns.count { $0 != nil },
            cost: LinearAssignment.cost(of: columns, in: matrix), elapsedMs: SystemClock.monotonicMs - start)
        format.print(
            report,
            lines: [
                "\(report.assigned) of \(report.size) rows have a column; cost \(Text.fixed(report.cost, digits: 0)), \(report.elapsedMs) ms"
            ])
    }

    private struct Report: Encodable, Sendable {
        let size: Int
        let assigned: Int
        let cost: Double
        let elapsedMs: UInt64
    }

    /// Reads a problem.
    static func problem(_ bytes: [UInt8], path: String) throws(FileError) -> CostMatrix {
        func refused(_ reason: String) -> FileError { FileError(path: path, reason: reason) }
        if bytes.starts(with: [0x1F, 0x8B]) { throw refused("it is compressed; unpack it with gunzip first") }
        let words = bytes.split { $0 <= UInt8(ascii: " ") }
        let numbers = words.compactMap { Double(String(decoding: $0, as: UTF8.self)) }
        guard numbers.count == words.count, let first = numbers.first, let size = Int(exactly: first),
            (1...sizeMax).contains(size)
        else { throw refused("expected the size, 1 to \(sizeMax), and numbers") }
        var matrix = CostMatrix(rows: size, columns: size)
        if numbers.count == size * size + 1 {
            for row in 0..<size { for column in 0..<size { matrix[row, column] = numbers[1 + row * size + column] } }
            return matrix
        }
        guard numbers.count % 3 == 1 else { throw refused("expected \(size * size) costs, or lines `i j cost`") }
        for place in stride(from: 1, to: numbers.count, by: 3) {
            guard let row = Int(exactly: numbers[place]), let column = Int(exactly: numbers[place + 1]),
                (1...size).contains(row), (1...size).contains(column)
            else { throw refused("a pair is not within 1 to \(size)") }
            matrix[row - 1, column - 1] = numbers[place + 2]
        }
        return matrix
    }
}
