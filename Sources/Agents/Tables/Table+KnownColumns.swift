import CSV

extension Table {
    /// Reads a text file that has at least the columns of one of `headers`, in any order and among others. The names are in small
    /// letters, and decide the separator and the row of the header. A last row that is cut short is a row like the others.
    package init(_ source: ByteSource, headers: [[String]]) throws {
        let source = try TextEncoding.unnamed.decode(source)
        var candidates: [[String]] = []
        for separator in CSVRecords.separators {
            let text = DelimitedText(source, separator: separator)
            // With the wrong separator, a row may exceed the limits.
            let head = ((try? text.head()) ?? []).map { $0.record.fields.map { $0.lowercased() } }
            if let row = head.firstIndex(where: { names in headers.contains { $0.allSatisfy(names.contains) } }) {
                try self.init(text, header: (row, hasUnits: false), refusesTruncated: false) { _ in }
                return
            }
            candidates += head
        }
        guard try FileFormat(of: source) != .zip else {
            throw FileProblem("the file is a workbook, not text: save it as CSV in the spreadsheet")
        }
        // A row that has less than half of a header is not an attempt at it.
        let missing = headers.flatMap { header in
            candidates.map { names in header.filter { !names.contains($0) } }.filter { 2 * $0.count <= header.count }
        }
        let lack = missing.min { $0.count < $1.count }.map {
            "the file has no column \($0.joined(separator: " or ")): "
        }
        let expected = headers.map { $0.joined(separator: ", ") }.joined(separator: "; or ")
        let found = try DelimitedText(source, separator: UInt8(ascii: ",")).head().first?.record.fields ?? []
        throw FileProblem(
            "\(lack ?? "")expected the columns \(expected), found the line \"\(found.joined(separator: ",").prefix(200))\""
        )
    }
}

extension TableColumn {
    /// The number in this column of a row; nil if the cell holds anything else, such as a unit after its number.
    package func number(in row: TableRow) -> Double? {
        measurement(in: row).flatMap { $0.unit.isEmpty ? $0.value : nil }
    }
}
