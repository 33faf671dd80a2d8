import CSV
import EnergyGuardRules
import Tables
import Wire

/// A table of market prices, for each hour, half hour or quarter of an hour.
///
/// Its unit and area are read from the file, or asked for. Its currency and zone default to the building's.
struct PriceFile: Sendable {
    /// What a price in the file is for. The raw values are the API's words.
    enum Unit: String, CaseIterable, Sendable {
        case kwh, mwh, cent

        fileprivate var divisor: Double { self == .kwh ? 1 : self == .cent ? 100 : 1_000 }
    }

    /// What is known of the prices from outside the file.
    struct Hints: Sendable {
        var column: String?
        /// Only the rows with such a cell are read.
        var area: String?
        var unit: Unit?
        /// That of the tariff; nil while there is none.
        var currency: String?
    }

    static let bytesMax = 16 << 20
    private static let areaWords: Words.Vocabulary =
        "*area* zone zona bzn region* *gebiet* *omrade* country node location"
    /// A mean above this is unlikely for a kWh, unless the file names its currency.
    private static let plausiblePrice = 3.0
    /// More contradictions than one hour in a day come from a second series, and not from a clock change.
    private static let conflictShareMax = 0.05
    /// The most gaps or lines that a note names.
    private static let namedMax = 20

    /// Ascending, with prices per kWh.
    let quarters: [PriceSeries.Quarter]
    let understood: [String]

    /// Throws ``MeterFileRefusal``, or the error of a file that is not a table. `options` say how its times and numbers are written.
    init(_ source: ByteSource, hints: Hints, options: MeterFileOptions) throws {
        let table = try Table(Self.rows(of: options.encoding.decode(source)), marks: options.decimal) { _ in }
        guard (1...PriceSeries.quartersMax).contains(table.rowCount) else {
            throw MeterFileRefusal("expected 1 to \(PriceSeries.quartersMax) rows of prices, found \(table.rowCount)")
        }
        var findings = Findings()
        let times = try TimeLayout(table, options: options, findings: &findings)
        if !times.isZoneInFile, options[.timeZone] == nil {
            findings.warnings.append(
                "The file names no time zone, so \(times.zone.name) is assumed. If it has another, give time-zone=NAME."
            )
        }
        let prices = try PriceColumn(named: hints.column, in: table, times: times, currency: hints.currency)
        let stamps = options.stamps ?? times.start.role
        let rows = try Self.read(
            table, times: times, stampsEnds: stamps == .end, column: prices.column, area: hints.area,
            findings: &findings)
        let series = try PriceSeries(rows, stampsEnds: stamps == .end)
        if stamps == nil { try Self.checkTimesAreStarts(rows, in: [times.zone, options.zone]) }
        let isOwnFormat = Set(table.columns.map { $0.name.lowercased() }) == ["start", "price"]
        let unit =
            try hints.unit ?? Self.unit(of: prices, stated: prices.unit ?? (isOwnFormat ? .kwh : nil), rows: rows)
        let per = unit == .cent ? "in hundredths per kWh" : unit == .kwh ? "per kWh" : "per MWh"
        findings.understood.append("Prices are from \(prices.column.name.cited), \(per).")
        findings.understood.append(try Self.currencyNote(stated: prices.currencies, tariff: hints.currency))
        let areas = hints.area.map { [$0] } ?? Self.areas(in: table)
        try Self.review(series, areas: areas, zone: options.zone, findings: &findings)
        quarters = series.quarters.map { ($0.ms, ($0.price / unit.divisor * 1e8).rounded() / 1e8) }
        understood = findings.understood + findings.warnings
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

    private static func read(
        _ table: Table, times: TimeLayout, stampsEnds: Bool, column: TableColumn, area: String?,
        findings: inout Findings
    ) throws -> [PriceSeries.Row] {
        var rows: [PriceSeries.Row] = []
        var skippedLines: [Int] = []
        var clock = WallClock(isNewestFirst: times.isNewestFirst)
        try table.scan(progress: { _ in }) { row in
            let line = row.record.line
            if let problem = table.problem(in: row) { throw MeterFileRefusal("line \(line): \(problem)") }
            if let area, !table.columns.contains(where: { row[$0.index] == area }) { return }
            // A row without a time is a footer. One without a price still moves the clock through the hour that comes twice.
            guard times.start.columns.contains(where: { row[$0.index].contains(where: \.isNumber) }) else { return }
            let time = times.read(row, dayAbove: nil)
            let moment = time.flatMap { time -> Int64? in
                if let ms = times.fixedMoment(of: time) { return ms }
                guard stampsEnds || !times.zone.moments(localMs: time.localMs).isEmpty else { return nil }
                return clock.place(time.localMs, in: times.zone)?.ms
            }
            guard row[column.index].contains(where: \.isNumber) else { return }
            guard let price = column.measurement(in: row)?.value, TariffDocument.prices.contains(price) else {
                throw MeterFileRefusal("line \(line): \(row[column.index].cited) is not a price")
            }
            if time != nil, moment == nil { return skippedLines.append(line) }
            guard let time, let ms = moment, ms >= ReadingLimits().earliestMs - CivilTime.dayMs,
                ms.isMultiple(of: QuarterEnergy.lengthMs)
            else {
                let text = times.start.columns.map { row[$0.index] }.joined(separator: " ")
                throw MeterFileRefusal(
                    "line \(line): expected a whole quarter of an hour from 2000 on, found \(text.cited)")
            }
            rows.append((ms, time.slot?.lengthMs ?? times.lengthMs(of: time, startMs: ms), price, line))
        }
        if rows.isEmpty, let area { throw MeterFileRefusal("no row has a price for the area \(area.cited)") }
        if !skippedLines.isEmpty {
            findings.warnings.append(
                "The clocks of \(times.zone.name) skipped the times of these lines, which are left out: \(list(skippedLines) { "\($0)" })."
            )
        }
        return rows
    }

    /// Refuses a file whose times would fill whole days if they were ends.
    private static func checkTimesAreStarts(_ rows: [PriceSeries.Row], in zones: [CivilZone]) throws {
        let times = Set(rows.filter { $0.lengthMs == nil }.map(\.ms)).sorted()
        guard times.count > 1, let last = times.last else { return }
        let ends = [2 * times[0] - times[1], last]
        guard zones.contains(where: { zone in ends.allSatisfy { zone.localMs(atMs: $0) % CivilTime.dayMs == 0 } })
        else { return }
        throw MeterFileRefusal(
            "the last time is midnight, so each may be the end of its interval: give stamps=start or stamps=end")
    }

    private static func unit(of prices: PriceColumn, stated: Unit?, rows: [PriceSeries.Row]) throws -> Unit {
        let isHigh = rows.reduce(0) { $0 + abs($1.price) } / Double(rows.count) > plausiblePrice
        guard let stated, stated != .kwh || !isHigh || prices.currencies != nil else {
            throw MeterFileRefusal(
                "the file does not prove the unit of \(prices.column.name.cited): give unit=mwh, unit=cent or unit=kwh")
        }
        return stated
    }

    /// Refuses prices in another currency than the tariff's.
    private static func currencyNote(stated: [String]?, tariff: String?) throws -> String {
        guard let stated else { return "The file names no currency, so \(tariff ?? "that of the tariff") is assumed." }
        let named = stated.joined(separator: " or ")
        guard let tariff else { return "The currency is \(named), which the tariff must have too." }
        guard stated.contains(tariff) else {
            throw MeterFileRefusal(
                "the prices are in \(named), and the tariff is in \(tariff): send prices in \(tariff)")
        }
        return "The currency is \(tariff)."
    }

    /// The cells of a column of areas, or the header of an empty one such as `BZN|FI`.
    private static func areas(in table: Table) -> [String] {
        let column = table.columns.first {
            $0.numbers == 0 && !$0.holdsTimes && Words($0.name).has(areaWords) && !Words($0.name).has("time")
        }
        return column.map { $0.values.isEmpty ? [$0.name] : $0.values } ?? []
    }

    /// Refuses a file of several series, and names the times that have no price.
    private static func review(_ series: PriceSeries, areas: [String], zone: CivilZone, findings: inout Findings) throws
    {
        func text(_ range: Range<Int64>) -> String {
            "from \(EnergyTime.text(range.lowerBound, zone: zone)) to \(EnergyTime.text(range.upperBound, zone: zone))"
        }
        if let (first, second) = series.conflictingLines {
            let conflict = "\(first) and \(second) have different prices for the same time"
            guard areas.count < 2 else {
                throw MeterFileRefusal("lines \(conflict): choose among \(areas.cited) with area=NAME")
            }
            guard Double(series.conflicts) <= conflictShareMax * Double(series.quarters.count) else {
                throw MeterFileRefusal(
                    "lines \(conflict): if a column tells the series apart, give its value as area=NAME")
            }
            findings.warnings.append(
                "Lines \(conflict), so all such times are left out. If clocks went back then, give the file's time-zone."
            )
        }
        if !areas.isEmpty { findings.understood.append("The area is \(areas.cited).") }
        if let first = series.quarters.first, let last = series.quarters.last {
            findings.understood.append("The prices run \(text(first.ms..<last.ms + QuarterEnergy.lengthMs)).")
        }
        if series.hasStretchedRows {
            findings.warnings.append("Where each hour has only one price, that is assumed to last the whole hour.")
        }
        if case let gaps = series.gaps, !gaps.isEmpty {
            findings.warnings.append("The file has no price \(list(gaps, text)).")
        }
    }

    private static func list<Item>(_ items: [Item], _ text: (Item) -> String) -> String {
        items.prefix(namedMax).map(text).joined(separator: ", ")
            + (items.count > namedMax ? ", and \(items.count - namedMax) more" : "")
    }
}
