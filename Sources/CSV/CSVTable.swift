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
        fileprivate let fields: [Substring]
        fileprivate let marks: [Int: Marks]

        /// Why the columns of this row cannot be trusted: it has a surplus separator or an unclosed quote. Nil for a good row.
        package let problem: String?

        /// The text in a column, without spaces around it; empty where the row ends before it.
        package subscript(_ column: Int) -> Substring { column < fields.count ? fields[column] : "" }

        /// The finite number in a column; nil for anything else.
        package func number(_ column: Int) -> Double? {
            let text = Self.ungrouped(self[column])
            guard Self.isNumeric(text) else { return nil }
            let number =
                switch marks[column] {
                case .decimalCommas: Double(Self.withPoint(text))
                case .thousandsCommas: Double(Self.withoutCommas(text))
                case nil: Double(text)
                }
            return number.flatMap { $0.isFinite ? $0 : nil }
        }

        /// `12 345,6` and `12'345.6` without the marks between thousands that are no comma and no point; any other text as it is.
        fileprivate static func ungrouped(_ text: Substring) -> Substring {
            guard text.utf8.allSatisfy({ $0 == 0x20 || $0 == 0x27 || $0 >= 0x80 || isOfNumber($0) }),
                let mark = text.first(where: groupMarks.contains)
            else { return text }
            let whole = text.prefix { $0 != "." && $0 != "," }
            let joined = text.filter { $0 != mark }
            return hasThousands(whole, mark) && isNumeric(joined[...]) ? joined[...] : text
        }

        private static let groupMarks: Set<Character> = [" ", "\u{A0}", "\u{202F}", "\u{2009}", "'", "\u{2019}"]

        /// `1.234,5` and `1234,5` as `1234.5`, and `1.234` as `1234`. What has other groups than thousands stays as it is.
        private static func withPoint(_ text: Substring) -> String {
            let comma = text.firstIndex(of: ",") ?? text.endIndex
            let groups = text[..<comma].split(separator: ".", omittingEmptySubsequences: false)
            guard groups.dropFirst().allSatisfy({ $0.count == 3 }), !text[comma...].contains(".") else {
                return String(text)
            }
            return groups.joined() + (comma == text.endIndex ? "" : "." + text[text.index(after: comma)...])
        }

        /// `1,234.5` as `1234.5`. What has other groups than thousands stays as it is.
        private static func withoutCommas(_ text: Substring) -> String {
            let whole = text.prefix { $0 != "." }
            guard hasThousands(whole, ",") else { return String(text) }
            return whole.filter { $0 != "," } + text[whole.endIndex...]
        }

        /// Whether marks stand where they would part thousands, as in `1.250`.
        fileprivate static func hasThousands(_ text: Substring, _ mark: Character) -> Bool {
            let groups = text.drop { "+-".contains($0) }.split(separator: mark, omittingEmptySubsequences: false)
            return (1...3).contains(groups[0].count) && groups[0] != "0"
                && groups.dropFirst().allSatisfy { $0.count == 3 }
        }

        fileprivate static func isNumeric(_ text: Substring) -> Bool {
            !text.isEmpty && text.utf8.allSatisfy(isOfNumber)
        }

        private static func isOfNumber(_ byte: UInt8) -> Bool {
            switch byte {
            case 0x30...0x39, 0x2B...0x2E, 0x45, 0x65: true
            default: false
            }
        }
    }

    /// What commas in numbers are, where points are not simply decimal ones.
    fileprivate enum Marks {
        /// Decimal ones; points part thousands.
        case decimalCommas
        /// They part thousands.
        case thousandsCommas
    }

    private static let separators = Array(",;\t|".utf8)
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
        let text = Array(CSVText.decode(bytes).utf8)
        let lines = CSVRecords.firstLines(of: text, count: Self.titlesMax)
        guard let first = lines.first else { throw CSVError(description: "is empty") }
        var candidates: [[String]] = []
        for line in lines {
            for separator in Self.separators {
                var records = CSVRecords(text, separator: separator, from: line.start)
                let found = records.next()?.fields.map { $0.lowercased() } ?? []
                guard headers.contains(where: { $0.allSatisfy(found.contains) }) else {
                    candidates.append(found)
                    continue
                }
                names = found
                // Spreadsheets write an empty row as separators.
                let below = records.filter { !$0.fields.allSatisfy(\.isEmpty) }
                let (marks, unclear) = Self.marks(below.map(\.fields), isSeparator: separator == UInt8(ascii: ","))
                unclearNumbers = Dictionary(
                    unclear.filter { $0.key < found.count }.map { (found[$0.key], $0.value) }
                ) { first, _ in first }
                rows = below.map {
                    Row(
                        line: $0.line, fields: $0.fields, marks: marks,
                        problem: Self.problem(of: $0, columns: found.count))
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

    private static func problem(of record: CSVRecords.Record, columns: Int) -> String? {
        if record.hasUnclosedQuote { return "it has a quote that is not closed" }
        let surplus = record.fields.dropFirst(columns).count { !$0.isEmpty }
        return surplus == 0 ? nil : "it has \(surplus) more than the \(columns) columns of the header"
    }

    /// What commas and points mean in the numbers of each column; those that are not named have decimal points.
    ///
    /// A column that has only numbers such as `1.250` or `1,250` does not say it. The other columns do, when all of them have the same.
    /// Where commas part the columns too, a number with one stands in quotes.
    private static func marks(
        _ rows: [[Substring]], isSeparator: Bool
    ) -> (marks: [Int: Marks], unclear: [Int: String]) {
        var (commas, thousands, points): (Set<Int>, Set<Int>, Set<Int>) = ([], [], [])
        var (unclearPoints, unclearCommas): ([Int: String], [Int: String]) = ([:], [:])
        var largest: [Int: Double] = [:]
        for row in rows {
            for (column, text) in row.lazy.map(Row.ungrouped).enumerated() where Row.isNumeric(text) {
                guard let comma = text.lastIndex(of: ",") else {
                    if !text.contains(".") {
                        largest[column] = max(largest[column] ?? 0, abs(Double(text) ?? 0))
                    } else if !Row.hasThousands(text, ".") {
                        points.insert(column)
                    } else if text.firstIndex(of: ".") == text.lastIndex(of: ".") {
                        unclearPoints[column] = unclearPoints[column] ?? String(text)
                    } else {
                        commas.insert(column)
                    }
                    continue
                }
                if text[comma...].contains(".") || text.firstIndex(of: ",") != comma {
                    thousands.insert(column)
                } else if Row.hasThousands(text, ",") {
                    unclearCommas[column] = unclearCommas[column] ?? String(text)
                } else {
                    commas.insert(column)
                }
            }
        }
        // `990` and then `1.005`: a number that counts up does not fall to one.
        let countsUp = largest.filter { (100..<1_000).contains($0.value) }.keys
        if commas.isEmpty, thousands.isEmpty, points.isEmpty {
            thousands.formUnion(unclearCommas.keys.filter(countsUp.contains))
            if !isSeparator { commas.formUnion(unclearPoints.keys.filter(countsUp.contains)) }
        }
        var unclear: [Int: String] = [:]
        if !commas.isEmpty {
            if points.isSubset(of: commas) { commas.formUnion(unclearPoints.keys) }
            commas.formUnion(unclearCommas.keys.filter { !thousands.contains($0) })
        } else if !points.isEmpty || !thousands.isEmpty {
            thousands.formUnion(unclearCommas.keys)
        } else {
            if !isSeparator {
                commas.formUnion(unclearCommas.keys)
                unclear = unclearCommas
            }
            unclear.merge(unclearPoints.filter { largest[$0.key] ?? 0 < 1_000 }) { first, _ in first }
        }
        var marks: [Int: Marks] = [:]
        for column in thousands { marks[column] = .thousandsCommas }
        for column in commas { marks[column] = .decimalCommas }
        return (marks, unclear)
    }
}
