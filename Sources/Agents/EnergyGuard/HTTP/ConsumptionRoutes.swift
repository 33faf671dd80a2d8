import EnergyGuardRules
import Gateway
import HTTPTypes
import JSON
import StormoClient
import Wire

/// The routes that return energy per period.
struct ConsumptionRoutes {
    let energy: EnergyStore

    var routes: [Route] {
        let rules = energy.settings.rules
        return [
            Route(
                .get, "/floors/{n}/consumption", .client, .readConsumption(rules), touches: .path(.read, .floor, "n"),
                consumption)
        ]
    }

    private func consumption(_ call: Call) async throws -> Response {
        let floor = try call.floor(energy.settings.rules)
        let period = try call.query.word("by", ConsumptionPeriod.self) ?? .day
        let nowMs = EnergyTime.nowMs()
        let toMs = try call.query.moment("to") ?? call.query.moment("until") ?? nowMs
        let fromMs = try call.query.moment("from") ?? call.query.moment("since") ?? toMs - period.usualSpanMs
        guard fromMs < toMs else { throw Problem.invalidParameter("from", "is not before to") }
        guard (toMs - fromMs) / period.shortestMs <= period.countMax else {
            throw Problem.invalidParameter("from", "is too far back: at most \(period.countMax) periods at once")
        }
        let energy = try await energy.zoned()
        let items = try await energy.consumption(floor: floor, by: period, fromMs: fromMs, toMs: toMs)
        if items.allSatisfy({ $0.kwh == nil }), try await energy.latest(floor: floor) == nil {
            throw Problem.notFound("floor", "floor \(floor) has never reported")
        }
        let zone = energy.settings.rules.baseline.zone
        if MediaPreference(call.header(.accept)).asks(for: "text/csv", insteadOf: "application/json") {
            return Self.csv(items, floor: floor, zone: zone, hasQuality: try call.query.flag("quality") ?? false)
        }
        return Response.object(capacity: 64 + items.count * 128) {
            $0.member("time_zone", zone.name)
            $0.name("items")
            $0.array {
                for item in items {
                    $0.object {
                        $0.member("from", EnergyTime.text(item.fromMs, zone: zone))
                        $0.member("to", EnergyTime.text(item.toMs, zone: zone))
                        $0.member("kwh", item.kwh.map(\.thousandths))
                        $0.member("complete", item.isComplete)
                        $0.member("exported_kwh", item.exportedKwh.map(\.thousandths))
                        $0.member("quality", item.quality.rawValue)
                    }
                }
            }
        }
    }

    private static func csv(_ items: [Consumption], floor: Int, zone: CivilZone, hasQuality: Bool) -> Response {
        var text = "floor,from,to,kwh,complete,exported_kwh\(hasQuality ? ",quality" : "")\n"
        for item in items {
            let kwh = item.kwh.map { "\($0.thousandths)" } ?? ""
            let exported = item.exportedKwh.map { "\($0.thousandths)" } ?? ""
            let quality = hasQuality ? "," + item.quality.rawValue : ""
            let (from, to) = (EnergyTime.text(item.fromMs, zone: zone), EnergyTime.text(item.toMs, zone: zone))
            text += "\(floor),\(from),\(to),\(kwh),\(item.isComplete),\(exported)\(quality)\n"
        }
        return Response.text(text, type: "text/csv; charset=utf-8")
    }
}

extension Operation {
    fileprivate static func readConsumption(_ rules: EnergySettings) -> Operation {
        Operation(
            "readConsumption", .meters, "Returns a floor's energy consumption per period, in the building's time zone.",
            parameters: [
                .floor(rules),
                .query(
                    "by", .words(ConsumptionPeriod.self),
                    "The period. Default: `day`. A response has at most 9,000 periods, or 100 years."),
                .query("quality", .flag, "Adds the column `quality` to CSV."),
            ] + Parameter.span,
            answers: [
                .json(
                    .object([
                        .required("time_zone", .text),
                        .required(
                            "items",
                            .list(
                                .object([
                                    .required("from", .moment), .required("to", .moment),
                                    .required("kwh", .number.orNull, "Null if unknown."),
                                    .required(
                                        "complete", .flag, "Whether all energy of the period is measured."),
                                    Schema.energyQuality,
                                    .required(
                                        "exported_kwh", .number.orNull, "Energy fed into the grid; null if unknown."),
                                ]))),
                    ])), .text("text/csv", "with `Accept: text/csv`"), .noFloor,
            ])
    }
}

extension ConsumptionPeriod {
    /// The most periods in one response: a year of hours, or three months of quarters.
    fileprivate var countMax: Int64 { self == .year ? 100 : 9_000 }

    /// The length of the range that a request without `from` gets, in milliseconds.
    fileprivate var usualSpanMs: Int64 {
        let days: Int64 =
            switch self {
            case .quarter: 1
            case .hour: 2
            case .day: 30
            case .week: 91
            case .month: 365
            case .year: 5 * 365
            }
        return days * CivilTime.dayMs
    }
}
