import EnergyGuardRules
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
    init(_ fields: inout FieldReader, limits: ReadingLimits) {
        guard fields.names.contains(where: { $0 != "version" }) else {
            self = .unset
            return
        }
        fields.refuseOthers(than: [
            "currency", "price", "bands", "export_price", "standing_per_day", "standing_per_month", "demand_price",
            "version",
        ])
        let currency = fields.string("currency")
        if let currency, currency.utf8.count != 3 || !currency.allSatisfy({ $0.isASCII && $0.isUppercase }) {
            fields.add("currency", "expected three capital letters, as in EUR, found \"\(currency.prefix(16))\"")
        }
        var tariff = Tariff(currency: currency ?? "", price: fields.price("price", in: Self.prices))
        tariff.bands = fields.objects("bands", most: Tariff.bandsMax) { $0.band() }
        tariff.exportPrice = fields.optionalPrice("export_price", in: Self.prices)
        tariff.standingPerDay = fields.optionalPrice("standing_per_day", in: Self.charges)
        tariff.standingPerMonth = fields.optionalPrice("standing_per_month", in: Self.charges)
        tariff.demandPrice = fields.optionalPrice("demand_price", in: Self.charges)
        fields.addIfValid(tariff.problems)
        self.init(tariff: tariff)
    }
}

extension FieldReader {
    fileprivate mutating func price(_ name: String, in range: ClosedRange<Double>) -> Double {
        guard let price = number(name) else { return 0 }
        if !range.contains(price) {
            add(name, "expected a price from \(Int(range.lowerBound)) to \(Int(range.upperBound)), found \(price)")
        }
        return price
    }

    fileprivate mutating func optionalPrice(_ name: String, in range: ClosedRange<Double>) -> Double {
        has(name) ? price(name, in: range) : 0
    }

    fileprivate mutating func band() -> Tariff.Band {
        refuseOthers(than: ["name", "price", "from", "to", "days", "months"])
        var band = Tariff.Band(
            name: text("name", bytesMax: FloorDocument.nameBytesMax) ?? "",
            price: price("price", in: TariffDocument.prices))
        band.fromMinute = minuteOfDay("from").map { $0 % 1_440 } ?? band.fromMinute
        band.toMinute = minuteOfDay("to") ?? band.toMinute
        band.weekdays =
            selection("days", expected: "weekdays from \"mon\" to \"sun\"") {
                if case .string(let name) = $0 { Tariff.weekdayNames.firstIndex(of: name) } else { nil }
            } ?? band.weekdays
        band.months =
            selection("months", expected: "months from 1 to 12") { value in
                guard case .number(let number) = value else { return nil }
                return (1...12).first { Double($0) == number.double }
            } ?? band.months
        return band
    }

    /// Reads an optional time such as `07:30`. Energy is known by quarters of an hour, so a band cannot begin inside one.
    private mutating func minuteOfDay(_ name: String) -> Int? {
        guard has(name), let text = string(name) else { return nil }
        let padded = text.utf8.count == 4 ? "0" + text : text
        let minute = stride(from: 0, through: 1_440, by: 15).first { Tariff.clockText(minute: $0) == padded }
        if minute == nil {
            add(name, "expected a quarter of an hour from 00:00 to 24:00, as in 07:30, found \"\(text.prefix(16))\"")
        }
        return minute
    }

    /// Reads an optional array that selects at least one of some numbered things.
    private mutating func selection(_ name: String, expected: String, _ read: (JSONValue) -> Int?) -> [Int]? {
        guard has(name), let values = elements(name) else { return nil }
        let numbers = values.compactMap(read)
        if numbers.isEmpty || numbers.count < values.count { add(name, "expected one or more \(expected)") }
        return Set(numbers).sorted()
    }
}
