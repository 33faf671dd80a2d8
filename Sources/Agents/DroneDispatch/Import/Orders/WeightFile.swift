import CSV
package import DroneDispatchRules
import Tables

/// The percentiles of parcel weights, as CSV with the columns `percentile` and `weight_g`.
package enum WeightFile {
    private static let names = ["percentile", "weight_g"]
    private static let bytesMax = 16 << 20

    /// Reads a file.
    package static func weights(path: String) throws(OrderFileError) -> WeightTable {
        let bytes = try OrderFileError.naming(path) {
            let source = try ByteSource(path: path)
            guard source.count <= bytesMax else { throw FileProblem("is larger than \(bytesMax >> 20) MiB") }
            return try source.read(at: 0, length: source.count)
        }
        return try weights(bytes: bytes, path: path)
    }

    /// The same for a file that was read already.
    package static func weights(bytes: [UInt8], path: String) throws(OrderFileError) -> WeightTable {
        try OrderFileError.naming(path) {
            let table = try Table(ByteSource(bytes), headers: [names])
            let columns = names.compactMap(table.column(named:))
            var rows: [WeightTable.Row] = []
            try table.scan(progress: { _ in }) { row in
                let (problem, numbers) = (table.problem(in: row), columns.compactMap { $0.number(in: row) })
                guard problem == nil, numbers.count == 2 else {
                    throw FileProblem("line \(row.record.line): \(problem ?? "expected two numbers")")
                }
                rows.append(WeightTable.Row(percent: numbers[0], grams: numbers[1]))
            }
            guard let weights = WeightTable(rows) else {
                throw FileProblem("expected two rows or more, rising in percentile and in weight")
            }
            return weights
        }
    }
}
