import EnergyGuardRules
import Gateway
import JSON

/// Wasted energy as JSON, in an alert and in the building's list.
struct WasteDocument: Equatable, Sendable, Encodable {
    static let schema = Schema.object([
        .required("floor", .count), .required("kind", .words(Waste.Kind.self)),
        .required("from", .moment), .required("to", .moment),
        .required("kw", .number, "The load when the waste was noticed."), .required("usual_kw", .number),
        .required("kwh", .number, "The energy above the usual load."),
        .optional("cost", .number, "With taxes. Absent if a tariff or a market price is missing."),
        .optional("currency", .text),
    ]).named("Waste")

    private enum CodingKeys: String, CodingKey {
        case floor, kind, from, to, kw, kwh, cost, currency
        case usualKw = "usual_kw"
    }

    let floor: Int
    let kind: Waste.Kind
    let from: String
    let to: String
    let kw: Double
    let usualKw: Double
    let kwh: Double
    var cost: Double?
    var currency: String?

    init(_ waste: Waste, floor: Int, zone: CivilZone) {
        (self.floor, kind) = (floor, waste.kind)
        from = EnergyTime.text(waste.range.lowerBound, zone: zone)
        to = EnergyTime.text(waste.range.upperBound, zone: zone)
        (kw, usualKw, kwh) = (waste.kw.thousandths, waste.usualKw.thousandths, waste.kwh.thousandths)
    }

    /// Reads what ``schema`` has accepted.
    init(_ body: BodyValue) {
        (floor, kind) = (body["floor"].whole, body["kind"].word(Waste.Kind.self))
        (from, to) = (body["from"].text, body["to"].text)
        (kw, usualKw, kwh) = (body["kw"].number, body["usual_kw"].number, body["kwh"].number)
        (cost, currency) = (body.given("cost")?.number, body.given("currency")?.text)
    }
}
