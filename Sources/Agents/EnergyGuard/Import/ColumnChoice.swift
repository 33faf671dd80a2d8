/// The value of a flag that names columns: `Total`, `Total:Wh` or `L1+L2+L3:W`. A name may itself contain `:` and `+`.
struct ColumnChoice: Equatable, Sendable {
    let name: String
    let unit: MeterUnit?

    private static let termsMax = 64

    /// Splits off the text after the last colon, if that is a unit.
    init(_ text: String) {
        let colon = text.lastIndex(of: ":")
        unit = colon.flatMap { MeterUnit(symbol: String(text[$0...].dropFirst())) }
        name = unit == nil ? text : String(text[..<(colon ?? text.endIndex)])
    }

    /// The columns that the name adds up, longest names first. `find` returns those of one name: none, one, or an array's elements.
    func terms<Column>(_ find: (String) -> [Column]) -> [Column]? {
        var pieces = name.split(separator: "+", maxSplits: Self.termsMax, omittingEmptySubsequences: false)[...]
        var terms: [Column] = []
        while !pieces.isEmpty {
            let matches = (1...pieces.count).reversed().lazy.map { ($0, pieces.prefix($0).joined(separator: "+")) }
            guard let (count, term) = matches.first(where: { !find($0.1).isEmpty }) else { return nil }
            terms += find(term)
            pieces = pieces.dropFirst(count)
        }
        return terms
    }
}
