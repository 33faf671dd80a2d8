import ApplicationKit
import EnergyGuardRules
import Gateway
import HTTPTypes
import JSON
import StormoClient
import Wire

/// The routes that accept and return readings.
struct ReadingRoutes {
    let gateway: GatewayContext
    let energy: EnergyStore

    var routes: [Route] {
        let (rules, pages) = (energy.settings.rules, gateway.configuration.limits)
        return [
            Route(
                .post, "/readings", .client,
                Operation.takeReadings(rules, most: energy.settings.inputMax).quick.takingNonFinite.checkedByHandler,
                touches: .bodyNames(.write, .floor, Self.floorNames), take),
            Route(
                .get, "/floors/{n}/readings", .client, .readReadings(rules, pages), touches: .path(.read, .floor, "n"),
                readings),
        ]
    }

    private var limits: ReadingLimits { energy.settings.rules.reading }

    /// The floors that a body reports for, read as ``ReadingInput`` reads them. A reading without a valid floor is never stored.
    @Sendable private static func floorNames(in body: JSONValue) -> [String] {
        let readings = if case .array(let elements) = body { elements } else { [body] }
        return readings.compactMap { ReadingInput.floor(of: $0).map(String.init) }
    }

    private func take(_ call: Call) async throws -> Response {
        let invalid = try call.query.word("invalid", ReadingDocument.Invalid.self) ?? .refuse
        let batch = try ReadingDocument.parse(
            call.json, nowMs: EnergyTime.nowMs(), limits: limits, most: energy.settings.inputMax, invalid: invalid)
        try await energy.publish(batch.readings)
        return Response.object(status: .accepted) {
            $0.member("accepted", batch.readings.count)
            guard batch.skipped > 0 else { return }
            $0.member("skipped", batch.skipped)
            $0.name("errors")
            FieldError.write(batch.problems, to: &$0)
        }
    }

    private func readings(_ call: Call) async throws -> Response {
        let floor = try call.floor(energy.settings.rules)
        let pageLimits = gateway.configuration.limits
        let limit = try call.query.integer("limit", in: 1...pageLimits.pageMax) ?? pageLimits.pageDefault
        let readings = try await energy.readings(
            floor: floor, limit: limit, sinceMs: try call.query.moment("since") ?? call.query.moment("from"),
            untilMs: try call.query.moment("until") ?? call.query.moment("to"))
        let items = readings.map { $0.encoded() }
        return Response.object(capacity: 64 + items.count * 192) {
            $0.member("count", items.count)
            $0.name("items")
            $0.array { for item in items { $0.raw(item) } }
            energy.documents.unreadable.write(to: &$0, prefix: EnergyKeys.floorPrefix(floor))
        }
    }
}

extension Operation {
    fileprivate static func takeReadings(_ rules: EnergySettings, most: Int) -> Operation {
        let reading = Schema.sentReading(rules)
        return Operation(
            "takeReadings", .meters, "Stores readings. They are on disk when the response is sent.",
            parameters: [
                .query(
                    "invalid", .words(ReadingDocument.Invalid.self),
                    "By default one invalid reading rejects the whole request. With `skip`, the valid readings are stored and the response lists the errors."
                )
            ],
            body: .either([reading, .list(reading, 0...most)]).example(
                #"{"piano":1,"sensore1_kwh":1000.315,"sensore2_kw":6.2,"sensore3_corrente":16.8,"sensore3_tensione":231.5,"timestamp":"2026-03-02T08:30:00Z"}"#
            ), idempotencyKey: .isRepeatable,
            answers: [
                .json(
                    .object([
                        .required("accepted", .count), .optional("skipped", .count, "The number of invalid readings."),
                        .optional("errors", .badFields, "Their invalid fields."),
                    ]), status: .accepted)
            ])
    }

    fileprivate static func readReadings(_ rules: EnergySettings, _ limits: GatewayLimits) -> Operation {
        Operation(
            "readReadings", .meters, "Returns a floor's readings, newest first.",
            details:
                "The list is empty for a floor that has not reported. A floor whose history is not kept returns only its latest reading.",
            parameters: [.floor(rules), .limit(limits)] + Parameter.span,
            answers: [
                .json(
                    .object([
                        .required("count", .count), .required("items", .list(.reading(rules))),
                        UnreadableDocuments.member,
                    ])), .noFloor,
            ])
    }
}
