import CSV

/// A CSV file of any size in UTF-8, whose separator is found from its first rows.
package struct DelimitedText: RowSource {
    private let source: ByteSource
    private let delimiter: UInt8

    /// Chooses the separator that leaves the most text in cells that are numbers or dates, and then the one that makes more cells.
    /// That one may yield to a separator that also divides the header.
    package init(_ source: ByteSource) throws(FileProblem) {
        self.source = source
        let head = try source.read(at: 0, length: 1 << 15)
        let splits = CSVRecords.separators.filter(head.contains).map { TrialSplit(head, at: $0) }
        let best = splits.max { $0.score < $1.score }.map { first in
            splits.filter { $0.overrules(first) }.max { $0.score < $1.score } ?? first
        }
        delimiter = best?.separator ?? UInt8(ascii: ",")
    }

    init(_ source: ByteSource, separator: UInt8) { (self.source, delimiter) = (source, separator) }

    package var separator: UInt8? { delimiter }

    package var format: String {
        let names: [Unicode.Scalar: String] = [",": "commas", ";": "semicolons", "\t": "tabs"]
        return "text separated by \(names[Unicode.Scalar(delimiter)] ?? "bars")"
    }

    /// Reads the records.
    package func scan(progress: ByteSource.Progress, _ body: (TableRow) throws -> Bool) throws {
        var records = CSVRecords(separator: delimiter)
        var wantsMore = true
        func drain(keeping reserve: Int) throws {
            while wantsMore, records.bytesAhead > reserve, var record = records.next() {
                guard record.isTerminated || reserve == 0, record.fields.count <= TableLimits.columns else {
                    throw FileProblem(
                        "line \(record.line) is longer than \(TableLimits.rowBytes >> 20) MiB or \(TableLimits.columns) columns"
                    )
                }
                for index in record.fields.indices where record.fields[index].utf8.first == UInt8(ascii: "=") {
                    record.fields[index] = Self.withoutFormula(record.fields[index])
                }
                let row = TableRow(record)
                if !row.isBlank { wantsMore = try body(row) }
            }
        }
        try source.scan(progress: progress) { chunk in
            records.append(chunk)
            try drain(keeping: TableLimits.rowBytes)
            return wantsMore
        }
        try drain(keeping: 0)
    }

    /// Exports write `="0123"` so that a spreadsheet keeps the text as it is.
    private static func withoutFormula(_ text: String) -> String {
        text.hasPrefix("=\"") && text.hasSuffix("\"") ? String(text.dropFirst(2).dropLast()) : text
    }
}
