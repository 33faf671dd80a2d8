/// What reading a file has shown, as sentences for its summary.
struct Findings: Sendable {
    /// This many skipped lines are named. All are counted.
    static let namedMax = 10

    var understood: [String] = []
    var warnings: [String] = []
    /// The columns of changing numbers that are not used.
    var unused: [MeterFileRefusal.Choice] = []
    private(set) var skipped = 0
    private(set) var firstSkipped: String?
    private(set) var withoutRegister = 0

    mutating func addWithoutRegister(line: Int) {
        withoutRegister += 1
        guard withoutRegister <= Self.namedMax else { return }
        warnings.append("line \(line): the register is missing, negative or not a number; the other values count")
    }

    mutating func skip(line: Int, _ reason: String) {
        skipped += 1
        guard skipped <= Self.namedMax else { return }
        warnings.append("line \(line): \(reason)")
        firstSkipped = firstSkipped ?? warnings.last
    }
}

extension String {
    /// A user's text within a sentence: in quotes, on one line and of bounded length.
    var cited: String {
        let line = prefix(80).split(whereSeparator: \.isNewline).joined(separator: " ")
        return "\"\(line)\(count > 80 ? "…" : "")\""
    }
}

extension Collection<String> {
    /// The first few texts in quotes, and the number of the others.
    var cited: String { prefix(8).map(\.cited).joined(separator: ", ") + (count > 8 ? " and \(count - 8) more" : "") }
}
