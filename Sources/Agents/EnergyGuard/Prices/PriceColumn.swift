import Tables

/// The column of a table that holds the prices, with the unit and the currency that the file states for it.
struct PriceColumn {
    private static let priceWords: Words.Vocabulary =
        "*price* pricing *preis* prix prezzo precio preco *prijs* *pris hinta cena spot* mwh"
    private static let hundredths: Words.Vocabulary =
        "ct cts cent cents centim* centes* centav* eurocent* ore oere pence snt sent senti sentti* rp rappen grosz* gr_kwh c_kwh p_kwh"
    private static let currencyWords: Words.Vocabulary = "currency wahrung waehrung valuta devise moneda waluta"
    private static let codes = Set(
        "EUR GBP CHF SEK NOK DKK ISK PLN CZK HUF RON BGN RSD UAH USD CAD AUD NZD SGD JPY KRW CNY INR BRL MXN ZAR"
            .split(separator: " ").map(String.init))
    /// Signs and words, with the currencies that each can mean.
    private static let symbols: [(sign: Character?, words: Words.Vocabulary, codes: [String])] = [
        ("€", "euro euros eurocent* snt", ["EUR"]), ("£", "pence", ["GBP"]), (nil, "rp rappen", ["CHF"]),
        (nil, "kr ore_kwh oere", ["SEK", "NOK", "DKK", "ISK"]), (nil, "zl grosz*", ["PLN"]), (nil, "kc", ["CZK"]),
        ("$", "", ["USD", "CAD", "AUD", "NZD", "SGD", "HKD", "TWD", "MXN", "BRL", "CLP", "COP", "ARS"]),
    ]

    let column: TableColumn
    /// The texts that may describe the column, the most specific first.
    private let labels: [String]

    private init(_ column: TableColumn, in table: Table) {
        self.column = column
        let cells = table.columns.filter {
            $0.values.count == 1 && (Words($0.name).has(MeterVocabulary.unit) || Words($0.name).has(Self.currencyWords))
        }
        let titles = table.preamble.map { $0.joined(separator: " ") }.filter { Words($0).has(Self.priceWords) }
        labels = [column.name + " " + (column.unit ?? "")] + column.notes.prefix(1) + cells.flatMap(\.values) + titles
    }

    /// Finds the named column, or else the only one with prices. Of columns in different currencies, that of the tariff is chosen.
    init(named name: String?, in table: Table, times: TimeLayout, currency: String?) throws {
        // An area with hourly prices fills only every fourth row of a table of quarters.
        let numeric = table.columns.filter { !times.indices.contains($0.index) && $0.numbers > 0 }
        let named = numeric.filter { Words($0.name).has(Self.priceWords) }
        let candidates = named.isEmpty ? numeric : named
        var fitting = (name.map { [table.column(named: $0)].compactMap(\.self) } ?? candidates).map {
            Self($0, in: table)
        }
        if fitting.count > 1, let currency { fitting.removeAll { $0.currencies?.contains(currency) == false } }
        guard fitting.count == 1 else {
            let names = (candidates.isEmpty ? table.columns : candidates).map(\.name)
            throw MeterFileRefusal("expected one column of prices among \(names.cited): name it with column=NAME")
        }
        self = fitting[0]
    }

    var unit: PriceFile.Unit? {
        for text in labels {
            let words = Words(text)
            if words.has("mwh") { return .mwh }
            if words.has(Self.hundredths) || text.contains("¢") { return .cent }
            if words.has("kwh") { return .kwh }
        }
        return nil
    }

    /// The currencies that the file can mean; nil if it names none.
    var currencies: [String]? {
        for text in labels {
            let words = Words(text)
            let named = words.list.map { $0.uppercased() }.filter(Self.codes.contains)
            if !named.isEmpty { return named }
            let symbol = Self.symbols.first { symbol in words.has(symbol.words) || text.contains { $0 == symbol.sign } }
            if let symbol { return symbol.codes }
        }
        return nil
    }
}
