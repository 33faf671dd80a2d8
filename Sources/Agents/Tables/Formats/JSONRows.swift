import CSV
package import JSON

/// JSON documents as a table. A column is the path of a member, such as `ENERGY.Total` or `Power.0`.
package struct JSONRows: RowSource {
    private let documents: JSONDocuments
    private var paths: [String] = []
    private var columns: [String: Int] = [:]

    /// Reads all documents once to collect their paths.
    package init(_ documents: JSONDocuments, progress: ByteSource.Progress) throws {
        self.documents = documents
        try documents.scan(progress: progress) { document, _ in
            for leaf in Self.leaves(of: (try? document.get()) ?? .null) where columns[leaf.path] == nil {
                guard paths.count < TableLimits.columns, leaf.path.utf8.count <= 1_000 else {
                    throw FileProblem("the documents have more than \(TableLimits.columns) members, or too long names")
                }
                columns[leaf.path] = paths.count
                paths.append(leaf.path)
            }
            return true
        }
    }

    package var format: String { "JSON documents" }
    package var names: [String]? { paths }

    /// Reads each document as a row.
    package func scan(progress: ByteSource.Progress, _ body: (TableRow) throws -> Bool) throws {
        try documents.scan(progress: progress) { document, line in
            var row = TableRow(CSVRecords.Record(line: line, fields: Array(repeating: "", count: paths.count)))
            switch document {
            case .failure(let problem): row.problem = problem.description
            case .success(let value):
                for leaf in Self.leaves(of: value) {
                    guard let column = columns[leaf.path] else { continue }
                    row.record.fields[column] = leaf.text
                    if leaf.isNumber { row.storedNumbers.insert(column) }
                }
            }
            return try row.isBlank || body(row)
        }
    }

    /// The strings, numbers and Booleans of a document with their paths. Numbers are as they are written.
    package static func leaves(of value: JSONValue, at path: String = "") -> [(
        path: String, text: String, isNumber: Bool
    )] {
        let prefix = path.isEmpty ? "" : path + "."
        return switch value {
        case .object(let object): object.members.flatMap { leaves(of: $0.value, at: prefix + $0.name) }
        case .array(let elements): elements.enumerated().flatMap { leaves(of: $1, at: prefix + String($0)) }
        case .string(let text): [(path, text, false)]
        case .number(let number): [(path, number.text, true)]
        case .bool(let flag): [(path, String(flag), false)]
        case .null: []
        }
    }
}
