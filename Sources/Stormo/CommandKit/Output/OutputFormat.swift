package import ArgumentParser
import Settings

/// How a command prints its result.
package enum OutputFormat: String, ExpressibleByArgument, CaseIterable, Sendable {
    /// For people.
    case table
    /// For programs: one document.
    case json
    /// For programs that read lines: each item of a list is a document on a line of its own.
    case jsonl
}

/// `-o`.
package struct OutputOptions: ParsableArguments {
    @Option(name: .shortAndLong, help: "How to print the result: table, json, or jsonl (one document a line).")
    package var output = OutputFormat.table

    package init() {}

    /// Prints one thing.
    package func print(_ document: some Encodable, lines: @autoclosure () -> [String]) {
        print(document, items: [document], lines: lines())
    }

    /// Prints a list: `document` is all of it.
    package func print(_ document: some Encodable, items: [some Encodable], lines: @autoclosure () -> [String]) {
        switch output {
        case .json: Console.bytes(JSONText.bytes(document))
        case .jsonl: for item in items { guard Console.bytes(JSONText.line(item)) else { return } }
        case .table: for line in lines() { guard Console.bytes(Array((line + "\n").utf8)) else { return } }
        }
    }
}

/// A list that is printed page by page, however long it is; the text is the same as that of one page with everything.
package struct PrintedList: Sendable {
    /// Why a list is not printed: it has no end, unless the option `limit` gives it one.
    package static func endless(_ limit: String) -> ValidationError {
        ValidationError("a list without an end is no JSON document: give -o jsonl, or \(limit)")
    }

    private let format: OutputFormat
    private var isEmpty = true

    /// A list without items.
    package init(_ options: OutputOptions) { format = options.output }

    /// Prints more items, or their lines; false when they have not arrived.
    package mutating func add(_ items: [some Encodable], lines: @autoclosure () -> [String]) -> Bool {
        guard !items.isEmpty else { return true }
        defer { isEmpty = false }
        switch format {
        case .json:
            // Of the page's own text, without the brackets around it: "[\n" and "\n]\n".
            return Console.bytes(Array((isEmpty ? "[\n" : ",\n").utf8) + JSONText.bytes(items).dropFirst(2).dropLast(3))
        case .jsonl: return Console.bytes(items.flatMap { JSONText.line($0) })
        case .table: return Console.bytes(lines().flatMap { Array(($0 + "\n").utf8) })
        }
    }

    /// Ends the list.
    package func end() {
        guard format == .json else { return }
        Console.bytes(Array((isEmpty ? "[]\n" : "\n]\n").utf8))
    }
}

/// Rows lined up in columns.
package struct TextTable: Sendable {
    /// A column's heading and side.
    package struct Column: Sendable {
        let title: String
        let right: Bool
        let isOptional: Bool

        /// A column of text, or of numbers (to the right).
        /// - Parameter isOptional: left out where the terminal is too narrow for all columns.
        package init(_ title: String, right: Bool = false, isOptional: Bool = false) {
            self.title = title
            self.right = right
            self.isOptional = isOptional
        }
    }

    private let columns: [Column]
    private var rows: [[String]] = []

    /// A table without rows.
    package init(_ columns: [Column]) { self.columns = columns }

    /// Adds a row; missing cells are empty. What would break a line in two is escaped.
    package mutating func add(_ row: [String]) { rows.append(row.map { PrintedBytes.line(Array($0.utf8)) }) }

    /// The lines: headings, then rows, two spaces between columns, none at the end of a line.
    package var lines: [String] { lines(within: nil) }

    /// The lines in so many columns of a terminal, as far as optional ones can be left out for that, the last one first; nil leaves
    /// out none.
    package func lines(within width: Int?) -> [String] {
        let all = [columns.map(\.title)] + rows
        let widths = columns.indices.map { index in all.map { index < $0.count ? $0[index].count : 0 }.max() ?? 0 }
        var shown = Array(columns.indices)
        while let width, shown.reduce(-2, { $0 + widths[$1] + 2 }) > width,
            let last = shown.lastIndex(where: { columns[$0].isOptional })
        {
            shown.remove(at: last)
        }
        return all.map { row in
            var line = shown.map { index in
                Text.padded(index < row.count ? row[index] : "", widths[index], right: columns[index].right)
            }.joined(separator: "  ")
            while line.last == " " { line.removeLast() }
            return line
        }
    }
}
