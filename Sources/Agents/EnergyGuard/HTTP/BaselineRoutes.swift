import EnergyGuardRules
import Gateway
import HTTPTypes
import JSON
import StormoClient
import Wire

/// The route that returns what has been learned of a floor.
struct BaselineRoutes {
    let energy: EnergyStore

    var routes: [Route] {
        let rules = energy.settings.rules
        return [
            Route(
                .get, "/floors/{n}/baseline", .client, .readBaseline(rules), touches: .path(.read, .floor, "n"),
                baseline)
        ]
    }

    private func baseline(_ call: Call) async throws -> Response {
        let floor = try call.floor(energy.settings.rules)
        guard let baseline = try await energy.zoned().baseline(floor: floor) else {
            throw Problem.notFound("baseline", "nothing has been learned of floor \(floor) yet")
        }
        return .json(try baseline.encoded())
    }
}

extension Operation {
    fileprivate static func readBaseline(_ rules: EnergySettings) -> Operation {
        Operation(
            "readBaseline", .meters, "Returns a floor's learned baseline for each half hour of the week.",
            parameters: [.floor(rules)],
            answers: [
                .json(
                    .object([
                        .required("piano", .count), .required("timezone", .text),
                        .required(
                            "buckets",
                            .list(
                                .object([
                                    .required("weekday", .count, "0 is Monday."),
                                    .required("slot", .count, "Half hours since midnight."),
                                    .required(
                                        "metrics",
                                        .map(
                                            .object([
                                                .required("mean", .number), .required("sd", .number),
                                                .required("count", .count),
                                            ]))),
                                ]))),
                    ])), .noFloor, .problem(.notFound, "baseline_not_found", "the floor has no baseline yet"),
            ])
    }
}
