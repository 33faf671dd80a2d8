import CSV
import EnergyGuardRules
import Tables
import Wire

/// A table of market prices, for each hour, half hour or quarter of an hour and without a gap.
struct PriceFile: Sendable {
    /// What a price in the file is for. The raw values are the API's words.
    enum Unit: String, CaseIterable, Sendable {
        case kwh, mwh, cent

        fileprivate var divisor: Double { self == .kwh ? 1 : self == .cent ? 100 : 1_000 }
    }

    private typealias Row = (ms: Int64, lengthMs: Int64?, price: Double, line: Int)

    static let bytesMax = 16 << 20
    /// Two years, whose months fit one transaction.
    private static let quartersMax = 732 * 96
    private static let priceWords: Words.Vocabulary =
        "*price* *preis* prix prezzo precio preco *prijs* *pris hinta cena spot* mwh"
    private static let hundredths: Words.Vocabulary =
        "ct cts cent* eurocent* ore oere pence snt sent senti sentti* rp rappen grosz* gr_kwh c_kwh p_kwh"
    /// A mean above this is unlikely for a kWh, unless the file or the user says so.
    private static let plausiblePrice = 3.0

    /// The start of the first quarter of an hour, in milliseconds since 1970.
    let startMs: Int64
    /// Per kWh, for each quarter of an hour.
    let prices: [Double]
    let understood: [String]

    /// Throws ``MeterFileRefusal``, or the error of a file that is not a table. `options` say how its times and numbers are written.
    init(_ source: ByteSource, column name: String?, unit given: Unit?, options: MeterFileOptions) throws {
        let table = try Table(Self.rows(of: source), marks: options.decimal) { _ in }
        guard (1...Self.quartersMax).contains(table.rowCount) else {
            throw MeterFileRefusal("expected 1 to \(Self.quartersMax) rows of prices, found \(table.rowCount)")
        }
        var findings = Findings()
        let times = try TimeLayout(table, options: options, findings: &findings)
        let column = try Self.priceColumn(named: name, in: table, times: times)
        let rows = try Self.read(table, times: times, column: column)
        let mean = rows.reduce(0) { $0 + abs($1.price) } / Double(rows.count)
        guard let unit = given ?? Self.statedUnit(of: column, in: table) ?? (mean <= Self.plausiblePrice ? .kwh : nil)
        else {
            throw MeterFileRefusal(
                "the file does not state the unit of \(column.name.cited): give unit=mwh, unit=cent or unit=kwh")
        }
        let endsRows = times.end == nil && rows[0].lengthMs == nil && times.start.role == .end
        let quarters = try Self.quarters(of: rows, zone: options.zone)
        startMs = rows[0].ms - (endsRows ? rows[1].ms - rows[0].ms : 0)
        prices = quarters.map { ($0 / unit.divisor * 1e8).rounded() / 1e8 }
        let per = unit == .cent ? "in hundredths per kWh" : unit == .kwh ? "per kWh" : "per MWh"
        if given == nil, unit == .kwh, mean > Self.plausiblePrice {
            findings.warnings.append("The prices are high for a kWh. If they are in hundredths, give unit=cent.")
        }
        understood = findings.understood + ["Prices are from \(column.name.cited), \(per)."] + findings.warnings
    }

    private static func rows(of source: ByteSource) throws -> any RowSource {
        switch try FileFormat(of: source) {
        case .text: return try DelimitedText(source)
        case .json: return try JSONRows(JSONDocuments(source)) { _ in }
        case .zip:
            let sheets = try Workbook(source).sheets
            guard sheets.count == 1 else {
                throw MeterFileRefusal("the workbook has \(sheets.count) sheets: save the prices alone")
            }
            return sheets[0]
        case .xml: throw MeterFileRefusal("the file is XML: download the prices as CSV, XLSX or JSON")
        }
    }

    private static func priceColumn(named name: String?, in table: Table, times: TimeLayout) throws -> TableColumn {
        let numeric = table.columns.filter { !times.indices.contains($0.index) && 2 * $0.numbers > $0.filled }
        let named = numeric.filter { Words($0.name).has(priceWords) }
        let fitting = name.map { [table.column(named: $0)].compactMap(\.self) } ?? (named.isEmpty ? numeric : named)
        guard fitting.count == 1 else {
            throw MeterFileRefusal(
                "expected one column of prices among \(table.columns.map(\.name).cited): name it with column=NAME")
        }
        return fitting[0]
    }

    private static func statedUnit(of column: TableColumn, in table: Table) -> Unit? {
        let cells = table.columns.filter { $0.values.count == 1 && Words($0.name).has(MeterVocabulary.unit) }.flatMap(
            \.values)
        for text in [column.name + " " + (column.unit ?? "")] + column.notes.prefix(1) + cells {
            let words = Words(text)
            if words.has("mwh") { return .mwh }
            if words.has(hundredths) || text.contains("¢") { return .cent }
            if words.has("kwh") { return .kwh }
        }
        return nil
    }

    private static func read(_ table: Table, times: TimeLayout, column: TableColumn) throws -> [Row] {
        var rows: [Row] = []
        var clock = WallClock(isNewestFirst: times.isNewestFirst)
        try table.scan(progress: { _ in }) { row in
            let line = row.record.line
            if let problem = table.problem(in: row) { throw MeterFileRefusal("line \(line): \(problem)") }
            // A row without a price or a time is a footer, the hour that clocks skip, or a gap that is found later.
            let hasTime = times.start.columns.contains { row[$0.index].contains(where: \.isNumber) }
            guard hasTime, row[column.index].contains(where: \.isNumber) else { return }
            guard let price = column.measurement(in: row)?.value, TariffDocument.prices.contains(price) else {
                throw MeterFileRefusal("line \(line): \(row[column.index].cited) is not a price")
            }
            guard let time = times.read(row, dayAbove: nil),
                let ms = times.fixedMoment(of: time) ?? clock.place(time.localMs, in: times.zone)?.ms,
                ms >= ReadingLimits().earliestMs, ms.isMultiple(of: QuarterEnergy.lengthMs)
            else {
                throw MeterFileRefusal(
                    "line \(line): expected a whole quarter of an hour from 2000 on that exists in \(times.zone.name)")
            }
            rows.append((ms, time.slot?.lengthMs ?? times.lengthMs(of: time, startMs: ms), price, line))
        }
        guard rows.count > 1 || rows.first?.lengthMs != nil else {
            throw MeterFileRefusal("expected at least two prices, or the end of each")
        }
        return rows.sorted { $0.ms < $1.ms }
    }

    /// A price without an end lasts until the next one. Markets have moved from hours to quarters, so a step may become shorter, but
    /// one that becomes longer is a gap.
    private static func quarters(of rows: [Row], zone: CivilZone) throws -> [Double] {
        var prices: [Double] = []
        let firstStepsMs = zip(rows, rows.dropFirst()).prefix(3).map { $1.ms - $0.ms }
        var stepMs = firstStepsMs.filter { $0 > 0 }.reduce(3_600_000, min)
        for (row, next) in zip(rows, rows.dropFirst().map(Optional.some) + [nil]) {
            if let next, next.ms > row.ms { stepMs = min(stepMs, next.ms - row.ms) }
            let lengthMs = row.lengthMs ?? stepMs
            guard lengthMs > 0, lengthMs.isMultiple(of: QuarterEnergy.lengthMs) else {
                throw MeterFileRefusal("line \(row.line): a price lasts whole quarters of an hour")
            }
            if let next, case let endMs = row.ms + lengthMs, next.ms != endMs {
                guard next.ms > endMs else {
                    throw MeterFileRefusal("lines \(row.line) and \(next.line) have prices for the same time")
                }
                throw MeterFileRefusal(
                    "the prices have a gap from \(EnergyTime.text(endMs, zone: zone)) to \(EnergyTime.text(next.ms, zone: zone)), after line \(row.line)"
                )
            }
            let count = Int(lengthMs / QuarterEnergy.lengthMs)
            guard prices.count + count <= quartersMax else {
                throw MeterFileRefusal("the file covers more than two years: split it")
            }
            prices += repeatElement(row.price, count: count)
        }
        return prices
    }
}
