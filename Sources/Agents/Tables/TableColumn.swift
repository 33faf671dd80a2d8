package import CSV

/// A column, and what all its cells have shown.
package struct TableColumn: Sendable {
    package let index: Int
    /// The header as it is written, or `column 3` where there is none.
    package let name: String
    /// The cells below the header that give a unit, and then those above it, nearest first.
    package let notes: [String]

    /// The cells that are not empty.
    package private(set) var filled = 0
    /// The cells that are numbers.
    package private(set) var numbers = 0
    /// The range of the numbers, if all of them are whole.
    package private(set) var wholeRange: ClosedRange<Double>?
    /// The first unit that follows a number in its cell.
    package private(set) var unit: String?
    package private(set) var dates = DateEvidence()
    /// The first different values, up to ``TableLimits/distinctValues``.
    package private(set) var values: [String] = []
    /// How often a cell differs from the one above it.
    package private(set) var changes = 0
    /// How the numbers are read.
    package internal(set) var verdict: NumberEvidence.Verdict = (nil, nil)
    /// What the numbers that are stored as text show.
    package private(set) var evidence = NumberEvidence()

    private var hasFractions = false
    private var previous = ""

    init(index: Int, name: String, notes: [String]) {
        self.index = index
        self.name = name.isEmpty ? "column \(index + 1)" : name
        self.notes = notes
    }

    /// Whether most cells are dates or times of day.
    package var holdsTimes: Bool { 2 * max(dates.days, dates.clocks) > filled }

    /// The number in this column of a row, and the unit that follows it in the cell. `other` reads another cell of the row in the same way.
    package func measurement(in row: TableRow, at other: Int? = nil) -> (value: Double, unit: String)? {
        let index = other ?? index
        if row.storedNumbers.contains(index) {
            return Double(row[index]).flatMap { $0.isFinite ? ($0, row.formatUnits[index] ?? "") : nil }
        }
        guard let found = Measurement(row[index]), let value = found.number.value(verdict.marks) else { return nil }
        return (value, found.unit)
    }

    /// A cell that may be cut proves nothing about the decimal mark: `1.62` may be what is left of `1.620`.
    mutating func add(_ row: TableRow, mayBeCut: Bool) {
        let text = row[index]
        guard !text.isEmpty else { return }
        filled += 1
        if text != previous {
            if filled > 1 { changes += 1 }
            if values.count < TableLimits.distinctValues, !values.contains(text) { values.append(text) }
            previous = text
        }
        let isStored = row.storedNumbers.contains(index)
        // In a column of dates, trying the date first saves most of the time.
        let expectsDate = dates.days + dates.clocks > numbers
        if expectsDate, addDate(text, line: row.record.line) { return }
        guard let found = Measurement(text) else {
            if !expectsDate { addDate(text, line: row.record.line) }
            return
        }
        numbers += 1
        if !isStored, !mayBeCut { evidence.add(found.number, writtenAs: text) }
        if unit == nil { unit = found.unit.isEmpty ? row.formatUnits[index] : found.unit }
        guard !hasFractions else { return }
        guard let whole = Int(text).map(Double.init) else {
            (hasFractions, wholeRange) = (true, nil)
            return
        }
        wholeRange = min(whole, wholeRange?.lowerBound ?? whole)...max(whole, wholeRange?.upperBound ?? whole)
        if whole >= 19_900_101 { addDate(text, line: row.record.line) }
    }

    @discardableResult private mutating func addDate(_ text: String, line: Int) -> Bool {
        guard let date = DateText(text) else { return false }
        dates.add(date, writtenAs: text, line: line)
        return true
    }
}
