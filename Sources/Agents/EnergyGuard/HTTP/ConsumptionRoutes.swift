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
        guard (toMs - fromMs) / period.shortestMs <= Int64(Self.periodsMax) else {
            throw Problem.invalidParameter("from", "is too far back: at most \(Self.periodsMax) periods at once")
        }
        let items = try await energy.consumption(floor: floor, by: period, fromMs: fromMs, toMs: toMs)
        if items.allSatisfy({ $0.kwh == nil }), try await energy.latest(floor: floor) == nil {
            throw Problem.notFound("floor", "floor \(floor) has never reported")
        }
        let zone = energy.settings.rules.baseline.zone
        if MediaPreference(call.header(.accept)).asks(for: "text/csv", insteadOf: "application/json") {
            return Self.csv(items, floor: floor, zone: zone)
        }
        return Response.object(capacity: 64 + items.count * 128) {
            $0.member("time_zone", zone.name)
            $0.name("items")
            $0.array {
                for item in items {
                    $0.object {
                        $0.member("from", EnergyTime.text(item.fromMs, zone: zone))
                        $0.member("to", EnergyTime.text(item.toMs, zone: zone))
                        $0.member("kwh", item.kwh.map { ($0 * 1_000).rounded() / 1_000 })
                        $0.member("complete", item.isComplete)
                    }
                }
            }
        }
    }

    /// Periods in one answer, at most: a year of hours.
    private static let periodsMax = 9_000

    private static func csv(_ items: [Consumption], floor: Int, zone: CivilZone) -> Response {
        var text = "floor,from,to,kwh,complete\n"
        for item in items {
            let kwh = item.kwh.map { "\(($0 * 1_000).rounded() / 1_000)" } ?? ""
            let (from, to) = (EnergyTime.text(item.fromMs, zone: zone), EnergyTime.text(item.toMs, zone: zone))
            text += "\(floor),\(from),\(to),\(kwh),\(item.isComplete)\n"
        }
        return Response.text(text, type: "text/csv; charset=utf-8")
    }
}

extension Operation {
    fileprivate static func readConsumption(_ rules: EnergySettings) -> Operation {
        Operation(
            "readConsumption", .meters, "Returns a floor's energy consumption per period, in the building's time zone.",
            parameters: [
                .floor(rules), .query("by", .words(ConsumptionPeriod.self), "The period. Default: `day`."),
            ] + Parameter.span + [.header("Accept", .words(["application/json", "text/csv"]))],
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
                                        "complete", .flag, "Whether the meter reported at both ends of the period."
                                    ),
                                ]))),
                    ])), .text("text/csv", "with `Accept: text/csv`"), .noFloor,
            ])
    }
}

extension ConsumptionPeriod {
    /// The least length of the period, ms.
    fileprivate var shortestMs: Int64 {
        switch self {
        case .hour: 3_600_000
        case .day: 23 * 3_600_000
        case .week: 167 * 3_600_000
        case .month: 28 * 86_400_000
        }
    }

    /// What is shown when nobody says from when, ms: two days of hours, a month of days, a quarter of weeks, a year of months.
    fileprivate var usualSpanMs: Int64 {
        switch self {
        case .hour: 2 * 86_400_000
        case .day: 30 * 86_400_000
        case .week: 91 * 86_400_000
        case .month: 365 * 86_400_000
        }
    }
}
