/// What the numbers of one column show about their decimal mark.
package struct NumberEvidence: Sendable {
    /// How a column's numbers are read. `marks` is nil if nothing shows what a comma means. `unclearExample` is a number such as
    /// `1.250`, if nothing in the table shows whether its mark is decimal.
    package typealias Verdict = (marks: NumberText.Marks?, unclearExample: String?)

    private var hasDecimalPoint = false
    private var hasDecimalComma = false
    private var unclearPoint: String?
    private var unclearComma: String?
    private var largestWhole = 0.0

    package init() {}

    /// The mark that the column's own numbers prove; nil if they prove none. A comma outweighs a point, because spreadsheets
    /// leave a number with a foreign point as text among their own.
    package var proven: NumberText.Marks? { hasDecimalComma ? .comma : hasDecimalPoint ? .point : nil }

    /// Adds a number of the column, which the file writes as `text`.
    package mutating func add(_ number: NumberText, writtenAs text: String) {
        switch number.shape {
        case .whole: if largestWhole < 1_000 { largestWhole = max(largestWhole, abs(number.value(nil) ?? 0)) }
        case .certain(.point): hasDecimalPoint = true
        case .certain(.comma): hasDecimalComma = true
        case .unclear(.point): unclearPoint = unclearPoint ?? text
        case .unclear(.comma): unclearComma = unclearComma ?? text
        }
    }

    /// Decides for every column of a table. A column that has only numbers such as `1.250` follows the other columns.
    package static func verdicts(_ columns: [Self], isCommaSeparated: Bool) -> [Verdict] {
        var proofs = columns.map(\.proven)
        if proofs.allSatisfy({ $0 == nil }) { proofs = columns.map { $0.provenByCounting(isCommaSeparated) } }
        let (hasCommas, hasPoints) = (proofs.contains(.comma), proofs.contains(.point))
        return zip(columns, proofs).map { column, proof -> Verdict in
            if let proof { return (proof, nil) }
            // The column's own `980` beside `1,190` outweighs the decimal commas of the others.
            if column.provenByCounting(isCommaSeparated) == .point { return (.point, nil) }
            if hasCommas { return (!hasPoints || column.unclearComma != nil ? .comma : .point, nil) }
            if hasPoints { return (.point, nil) }
            if let example = column.unclearComma, !isCommaSeparated { return (.comma, example) }
            // A whole number of four digits would have had the point, too.
            return (nil, column.unclearComma ?? (column.largestWhole < 1_000 ? column.unclearPoint : nil))
        }
    }

    /// `990` and then `1.005`: a number that counts up does not fall to one.
    private func provenByCounting(_ isCommaSeparated: Bool) -> NumberText.Marks? {
        guard (100..<1_000).contains(largestWhole) else { return nil }
        return unclearPoint != nil && !isCommaSeparated ? .comma : unclearComma != nil ? .point : nil
    }
}
