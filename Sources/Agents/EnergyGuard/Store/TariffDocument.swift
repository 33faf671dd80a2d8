import EnergyGuardRules
import Gateway
import JSON
import StormoClient
import Wire

/// The tariffs as JSON: the newest one, with the others in `earlier`. An empty object means that there is none.
struct TariffDocument: BuildingDocument, Equatable {
    static let key = Key("energy:tariff")
    static let unset = Self(tariff: nil)
    /// Wide enough for every currency, and narrow enough for every amount to be finite. Energy prices may be negative.
    static let prices = -1e9...1e9
    static let charges = 0...prices.upperBound

    static let formatVersion = 2
    /// A new price each month for twenty years.
    static let periodsMax = 240

    /// The newest tariff.
    var tariff: Tariff?
    /// In the order of time.
    private(set) var earlier: [Tariff] = []
    /// Whether a request removes the stored periods that it lacks.
    private(set) var replacesAll = false

    var periods: [Tariff] { earlier + [tariff].compactMap(\.self) }

    var needsLatestFormat: Bool {
        periods.contains { $0.fromDay ?? $0.toDay != nil || $0.isDynamic || !$0.taxes.isEmpty }
    }

    /// Dated tariffs join the stored ones, and replace only those with the same first day. A client that changes the date and the
    /// price in a document that it has read therefore loses no period.
    var amendment: (@Sendable (Self) throws -> Self)? {
        guard tariff?.fromDay != nil, !replacesAll else { return nil }
        let days = Set(periods.map(\.fromDay))
        return { try Self(periods: $0.periods.filter { !days.contains($0.fromDay) } + periods) }
    }

    func writeMembers(to writer: inout JSONWriter) {
        guard let tariff else { return }
        Self.write(tariff, to: &writer)
        if !earlier.isEmpty { writer.objects("earlier", earlier) { Self.write($1, to: &$0) } }
    }

    private static func date(_ day: Int64) -> String { String(EnergyTime.text(day * CivilTime.dayMs).prefix(10)) }

    private static func write(_ tariff: Tariff, to writer: inout JSONWriter) {
        if let day = tariff.fromDay { writer.member("valid_from", date(day)) }
        if let day = tariff.toDay { writer.member("valid_to", date(day)) }
        writer.member("currency", tariff.currency)
        writer.member("price", tariff.price)
        writer.name("bands")
        writer.array { writer in
            for band in tariff.bands {
                writer.object {
                    $0.member("name", band.name)
                    $0.member("price", band.price)
                    $0.member("from", Tariff.clockText(minute: band.fromMinute))
                    $0.member("to", Tariff.clockText(minute: band.toMinute))
                    $0.name("days")
                    $0.array { for weekday in band.weekdays { $0.string(Tariff.weekdayNames[weekday]) } }
                    $0.name("months")
                    $0.array { for month in band.months { $0.integer(month) } }
                }
            }
        }
        writer.member("export_price", tariff.exportPrice)
        writer.member("standing_per_day", tariff.standingPerDay)
        writer.member("standing_per_month", tariff.standingPerMonth)
        writer.member("demand_price", tariff.demandPrice)
        if tariff.isDynamic { writer.member("dynamic", true) }
        guard !tariff.taxes.isEmpty else { return }
        writer.objects("taxes", tariff.taxes) {
            $0.member("name", $1.name)
            $0.member($1.isPercent ? "percent" : "per_kwh", $1.rate)
        }
    }
}

extension TariffDocument {
    static func schema(_: ReadingLimits) -> Schema { schema }

    static let schema: Schema = {
        let (price, charge) = (Schema.number(prices), Schema.number(charges))
        // Energy is known by quarters of an hour, so a band cannot begin inside one.
        let clock = Schema.text(matching: "^(([01]?[0-9]|2[0-3]):(00|15|30|45)|24:00)$")
            .expecting("a quarter of an hour from 00:00 to 24:00, as in 07:30")
        let days = Schema.list(.words(Tariff.weekdayNames), 1...Int.max)
            .expecting(#"one or more weekdays from "mon" to "sun""#)
        let months = Schema.list(.whole(1...12), 1...Int.max).expecting("one or more months from 1 to 12")
        let band = Schema.closed([
            .required("name", .label), .required("price", price, "Per kWh."),
            .optional("from", clock, "Default: 00:00."),
            .optional("to", clock, "Default: 24:00. A band that does not end after its start continues past midnight."),
            .optional("days", days, "Default: all."), .optional("months", months, "Default: all."),
        ])
        let date = Schema.text(matching: "^[0-9]{4}-[0-9]{2}-[0-9]{2}$").expecting("a date, as in 2026-12-01")
            .validated { EnergyTime.day($0.text) == nil ? "expected a date from 1970 on that exists" : nil }
        let tax = Schema.either([
            .closed([
                .required("name", .label),
                .required("percent", .number(0...100), "Of all charges, including the taxes per kWh."),
            ]).when { $0.has("percent") },
            .closed([.required("name", .label), .required("per_kwh", price)]),
        ])
        let members: [Schema.Member] = [
            .required("currency", .text(matching: "^[A-Z]{3}$").expecting("three capital letters, as in EUR")),
            .required("price", price, "Per kWh outside all bands."),
            .optional("bands", .list(band, 0...Tariff.bandsMax), "Times with another price. They must not overlap."),
            .optional("export_price", price, "The credit per kWh exported."),
            .optional("standing_per_day", charge), .optional("standing_per_month", charge),
            .optional("demand_price", charge, "Per kW of each month's highest quarter of an hour."),
            .optional("valid_from", date, "The first day, in the building's zone."),
            .optional(
                "valid_to", date, "The first day on which it no longer applies. Default: the start of the next tariff."),
            .optional("taxes", .list(tax, 0...20)),
            .optional("dynamic", .flag, "Whether the prices of `/admin/prices` are added to the price per kWh."),
        ]
        let earlier = Schema.Member.optional(
            "earlier", .list(.closed(members).named("TariffPeriod"), 0...periodsMax - 1),
            "The other periods.")
        let replace = Schema.Member.optional(
            "replace", .flag, "In a request: whether the stored periods that it lacks are removed.")
        let tariff = Schema.closed(members + [earlier, replace]).named("Tariff").when { body in
            guard case .object(let object) = body.json else { return false }
            return object.members.contains { $0.name != "version" }
        }
        return .either([tariff, .closed([])].map { $0.alsoAccepting([versionMember]) })
    }()

    init(_ body: BodyValue) throws(EnergyInputError) {
        guard body.has("currency") else {
            self = .unset
            return
        }
        let others = body.given("earlier")?.elements ?? []
        var periods = [try Self.tariff(body, path: "")]
        for (index, other) in others.enumerated() { periods.append(try Self.tariff(other, path: "earlier[\(index)].")) }
        try self.init(periods: periods)
        replacesAll = body.given("replace")?.flag ?? false
    }

    var needsZone: Bool { periods.contains(where: \.needsZone) }

    /// Sorts tariffs, and refuses those that contradict each other.
    private init(periods: [Tariff]) throws(EnergyInputError) {
        func refusal(_ field: String, _ detail: String) -> EnergyInputError {
            .invalid([FieldError(field: field, detail: detail)])
        }
        func name(_ tariff: Tariff) -> String {
            "the tariff \(tariff.fromDay.map { "from " + Self.date($0) } ?? "without a start")\(tariff.toDay.map { " to " + Self.date($0) } ?? "")"
        }
        guard periods.count <= Self.periodsMax else {
            throw refusal("valid_from", "there can be at most \(Self.periodsMax) periods")
        }
        let sorted = periods.sorted { $0.fromDay ?? .min < $1.fromDay ?? .min }
        for (one, next) in zip(sorted, sorted.dropFirst()) {
            guard one.fromDay != next.fromDay, one.toDay ?? .min <= next.fromDay ?? .min else {
                throw refusal("valid_from", "\(name(next)) overlaps \(name(one))")
            }
            guard one.currency == next.currency else {
                throw refusal("currency", "all periods need the same one; found \(one.currency) and \(next.currency)")
            }
        }
        self.init(tariff: sorted.last, earlier: sorted.dropLast())
    }

    private static func tariff(_ body: BodyValue, path: String) throws(EnergyInputError) -> Tariff {
        var tariff = Tariff(currency: body["currency"].text, price: body["price"].number)
        tariff.fromDay = body.given("valid_from").flatMap { EnergyTime.day($0.text) }
        tariff.toDay = body.given("valid_to").flatMap { EnergyTime.day($0.text) }
        tariff.isDynamic = body.given("dynamic")?.flag ?? false
        tariff.taxes = (body.given("taxes")?.elements ?? []).map {
            Tariff.Tax(
                name: $0["name"].text, rate: ($0.given("percent") ?? $0["per_kwh"]).number, isPercent: $0.has("percent")
            )
        }
        tariff.bands = body.given("bands")?.elements.map(Self.band) ?? []
        tariff.exportPrice = body.given("export_price")?.number ?? 0
        tariff.standingPerDay = body.given("standing_per_day")?.number ?? 0
        tariff.standingPerMonth = body.given("standing_per_month")?.number ?? 0
        tariff.demandPrice = body.given("demand_price")?.number ?? 0
        var problems = tariff.problems
        if tariff.toDay ?? .max <= tariff.fromDay ?? .min {
            problems.append(FieldError(field: "valid_to", detail: "is not after valid_from"))
        }
        guard problems.isEmpty else {
            throw .invalid(problems.map { FieldError(field: path + $0.field, detail: $0.detail) })
        }
        return tariff
    }

    private static func band(_ body: BodyValue) -> Tariff.Band {
        func minute(_ name: String) -> Int? {
            body.given(name)?.text.split(separator: ":").compactMap { Int($0) }.reduce(0) { $0 * 60 + $1 }
        }
        var band = Tariff.Band(name: body["name"].text, price: body["price"].number)
        if let minute = minute("from") { band.fromMinute = minute % 1_440 }
        if let minute = minute("to") { band.toMinute = minute }
        if let days = body.given("days")?.elements.map(\.text) {
            band.weekdays = Tariff.weekdayNames.indices.filter { days.contains(Tariff.weekdayNames[$0]) }
        }
        if let months = body.given("months") { band.months = Set(months.elements.map(\.whole)).sorted() }
        return band
    }
}
