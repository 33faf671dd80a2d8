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
            let table = try CSVTable(bytes, headers: [names])
            let columns = table.columns(names)
            let rows = try table.rows.map { row in
                guard row.problem == nil, let percent = row.number(columns[0]), let grams = row.number(columns[1])
                else {
                    throw FileProblem("line \(row.line): \(row.problem ?? "expected two numbers")")
                }
                return WeightTable.Row(percent: percent, grams: grams)
            }
            guard let weights = WeightTable(rows) else {
                throw FileProblem("expected two rows or more, rising in percentile and in weight")
            }
            return weights
        }
    }
}
