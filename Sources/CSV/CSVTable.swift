/// Why a file is not the table that was expected.
package struct CSVError: Error, Sendable, Hashable, CustomStringConvertible {
    /// What was expected, what was found and what to do.
    package let description: String
}

/// A table with named columns: RFC 4180, and what spreadsheets make of it: semicolons or tabs between the columns, decimal
/// commas, a byte order mark, lines above the header.
package struct CSVTable: Sendable {
    /// A row.
    package struct Row: Sendable {
        /// The line of the file on which the row begins, from 1.
        package let line: Int
        fileprivate let fields: [String]
        fileprivate let marks: [NumberText.Marks?]

        /// Why the columns of this row cannot be trusted: it has a surplus separator or an unclosed quote. Nil for a good row.
        package let problem: String?

        /// The text in a column, without spaces around it; empty where the row ends before it.
        package subscript(_ column: Int) -> Substring { column < fields.count ? fields[column][...] : "" }

        /// The finite number in a column; nil for anything else.
        package func number(_ column: Int) -> Double? {
            column < marks.count ? NumberText(String(self[column]))?.value(marks[column]) : nil
        }
    }

    /// Lines that may stand above the header.
    private static let titlesMax = 10

    /// Names of the columns, in small letters.
    package let names: [String]
    /// The rows below the header that are not empty.
    package let rows: [Row]
    /// The first number of each column, by name, in which nothing says whether its mark is a decimal one, as it is taken, or parts thousands.
    package let unclearNumbers: [String: String]

    /// Reads a file that has at least the columns of one of `headers`, in any order and among others.
    package init(_ bytes: [UInt8], headers: [[String]]) throws(CSVError) {
        if bytes.starts(with: [0x1F, 0x8B]) {
            throw CSVError(description: "is compressed; unpack it with gunzip first")
        }
        if bytes.starts(with: [0x50, 0x4B, 0x03, 0x04]) {
            throw CSVError(description: "is a workbook, not text; save it as CSV in the spreadsheet")
        }
        var decoder = TextDecoder()
        let text = decoder.decode(bytes)
        let lines = CSVRecords.firstLines(of: text, count: Self.titlesMax)
        guard let first = lines.first else { throw CSVError(description: "is empty") }
        var candidates: [[String]] = []
        for line in lines {
            for separator in CSVRecords.separators {
                var records = CSVRecords(text, separator: separator, from: line.start)
                let found = records.next()?.fields.map { $0.lowercased() } ?? []
                guard headers.contains(where: { $0.allSatisfy(found.contains) }) else {
                    candidates.append(found)
                    continue
                }
                names = found
                // Spreadsheets write an empty row as separators.
                let below = records.filter { !$0.fields.allSatisfy(\.isEmpty) }
                let verdicts = Self.verdicts(below, columns: found.count, separator: separator)
                let marks = verdicts.map(\.marks)
                unclearNumbers = Dictionary(
                    zip(found, verdicts).compactMap { name, verdict in verdict.unclearExample.map { (name, $0) } }
                ) { first, _ in first }
                let narrowest = below.lazy.map(\.fields.count).filter { $0 >= found.count }.min()
                rows = below.map {
                    Row(
                        line: $0.line, fields: $0.fields, marks: marks,
                        problem: $0.problem(
                            columns: found.count, narrowest: separator == UInt8(ascii: ",") ? narrowest : nil))
                }
                return
            }
        }
        let expected = headers.map { $0.joined(separator: ", ") }.joined(separator: "; or ")
        let missing = Self.missingColumns(of: headers, in: candidates).map { "has no column \($0): " } ?? ""
        throw CSVError(
            description: "\(missing)expected the columns \(expected), found the line \"\(first.text.prefix(200))\"")
    }

    /// The columns that the most complete of the candidate header lines lacks; nil when none has half of a header.
    private static func missingColumns(of headers: [[String]], in candidates: [[String]]) -> String? {
        let missing = headers.flatMap { header in
            candidates.map { found in header.filter { !found.contains($0) } }.filter { 2 * $0.count <= header.count }
        }
        return missing.min { $0.count < $1.count }?.joined(separator: " or ")
    }

    /// Whether there are columns of all these names.
    package func has(_ columns: [String]) -> Bool { columns.allSatisfy(names.contains) }

    /// The places of columns that the table has; those that it lacks are left out.
    package func columns(_ wanted: [String]) -> [Int] { wanted.compactMap { names.firstIndex(of: $0) } }

    private static func verdicts(_ records: [CSVRecords.Record], columns: Int, separator: UInt8) -> [NumberEvidence
        .Verdict]
    {
        var evidence = Array(repeating: NumberEvidence(), count: columns)
        for record in records {
            for (column, text) in record.fields.prefix(columns).enumerated() {
                if let number = NumberText(text) { evidence[column].add(number, writtenAs: text) }
            }
        }
        return NumberEvidence.verdicts(evidence, isCommaSeparated: separator == UInt8(ascii: ","))
    }
}
