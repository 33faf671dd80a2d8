import EnergyGuardRules
import Gateway
import JSON
import Wire

/// The tariff as JSON. An empty object means that there is none.
struct TariffDocument: BuildingDocument, Equatable {
    static let key = Key("energy:tariff")
    static let unset = Self(tariff: nil)
    /// Wide enough for every currency, and narrow enough for every amount to be finite. Energy prices may be negative.
    static let prices = -1e9...1e9
    static let charges = 0...prices.upperBound

    var tariff: Tariff?

    func writeMembers(to writer: inout JSONWriter) {
        guard let tariff else { return }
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
        let tariff = Schema.closed([
            .required("currency", .text(matching: "^[A-Z]{3}$").expecting("three capital letters, as in EUR")),
            .required("price", price, "Per kWh outside all bands."),
            .optional("bands", .list(band, 0...Tariff.bandsMax), "Times with another price. They must not overlap."),
            .optional("export_price", price, "The credit per kWh exported."),
            .optional("standing_per_day", charge), .optional("standing_per_month", charge),
            .optional("demand_price", charge, "Per kW of each month's highest quarter of an hour."),
        ]).named("Tariff").when { body in
            guard case .object(let object) = body.json else { return false }
            return object.members.contains { $0.name != "version" }
        }
        return .either([tariff, .closed([])].map { $0.alsoAccepting([versionMember]) })
    }()

    init(_ body: BodyValue) throws(EnergyInputError) {
        guard let currency = body.given("currency") else {
            self = .unset
            return
        }
        var tariff = Tariff(currency: currency.text, price: body["price"].number)
        tariff.bands = body.given("bands")?.elements.map(Self.band) ?? []
        tariff.exportPrice = body.given("export_price")?.number ?? 0
        tariff.standingPerDay = body.given("standing_per_day")?.number ?? 0
        tariff.standingPerMonth = body.given("standing_per_month")?.number ?? 0
        tariff.demandPrice = body.given("demand_price")?.number ?? 0
        guard tariff.problems.isEmpty else { throw .invalid(tariff.problems) }
        self.init(tariff: tariff)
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
