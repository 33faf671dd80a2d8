import ApplicationKit
import EnergyGuardRules
import Gateway
import HTTPTypes
import JSON
import StormoClient
import Wire

/// The routes that list, name and delete floors.
struct FloorRoutes {
    let gateway: GatewayContext
    let energy: EnergyStore

    var routes: [Route] {
        let (rules, pages) = (energy.settings.rules, gateway.configuration.limits)
        return [
            Route(.get, "/floors", .client, .listFloors(rules, pages), touches: .filtered(.floor), floors),
            Route(.put, "/floors/{n}", .operator, .changeFloor(rules), touches: .closed, change),
            Route(.delete, "/floors/{n}", .operator, .removeFloor(rules), touches: .closed, remove),
        ]
    }

    private func floors(_ call: Call) async throws -> Response {
        let pageLimits = gateway.configuration.limits
        let limit = try call.query.integer("limit", in: 1...pageLimits.pageMax) ?? pageLimits.pageDefault
        let after = try PageCursor.place(.floors, in: call.query).flatMap { Int(String(decoding: $0, as: UTF8.self)) }
        let find = call.query["find"]
        var wanted = call.identity.readableFloors
        if let text = call.query["floors"] {
            let parts = text.split(separator: ",", omittingEmptySubsequences: false)
            let numbers = parts.compactMap { $0.count <= 7 && $0.allSatisfy(\.isNumber) ? Int($0) : nil }
            guard numbers.count == parts.count, numbers.count <= ListedFloor.namedMax else {
                throw Problem.invalidParameter(
                    "floors", "expected at most \(ListedFloor.namedMax) numbers, as in 1,2,7")
            }
            wanted = wanted?.intersection(numbers) ?? Set(numbers)
        }
        let page: [ListedFloor]
        if let wanted {
            page = try await energy.floors(numbers: wanted.filter { $0 > after ?? -1 }.sorted())
                .filter { find.map($0.isCalled) ?? true }
        } else {
            page = try await energy.floors(after: after, limit: limit + 1, find: find)
        }
        let shown = page.prefix(limit)
        let factors = try await energy.documents.read(FactorIndex.self, at: FactorIndex.key)?.byFloor ?? [:]
        let latest = try await energy.latestWithHistory(floors: shown.map(\.piano))
        let items = zip(shown, latest).map { (floor: $0, latest: $1.reading, hasHistory: $1.hasHistory) }
        return Response.object(capacity: 256 + items.count * 256) {
            $0.member("count", items.count)
            $0.name("items")
            $0.array {
                for item in items {
                    $0.object {
                        $0.member("piano", item.floor.piano)
                        if let name = item.floor.document.name { $0.member("name", name) }
                        if item.floor.document.hidden { $0.member("hidden", true) }
                        if !item.hasHistory { $0.member("history", false) }
                        Self.writeImported(of: item.floor.document, newest: item.latest?.reading, to: &$0)
                        if let own = factors[item.floor.piano] { Self.write(own, to: &$0) }
                        $0.name("latest")
                        if let latest = item.latest { $0.raw(latest.encoded()) } else { $0.null() }
                    }
                }
            }
            let last = shown.last.map { Array(String($0.piano).utf8) }
            $0.member("next_cursor", page.count > limit ? last.map { PageCursor.text(.floors, $0) } : nil)
        }
    }

    private static func write(_ factors: TransformerFactors, to writer: inout JSONWriter) {
        writer.objects("factors", factors.steps) { writer, step in
            writer.member("factor", step.factor)
            if let ms = step.fromMs { writer.member("valid_from", EnergyTime.text(ms)) }
        }
    }

    private static func writeImported(of floor: FloorDocument, newest: Reading?, to writer: inout JSONWriter) {
        guard let span = floor.imported else { return }
        writer.name("imported")
        writer.object {
            $0.member("from", EnergyTime.text(span.lowerBound))
            $0.member("to", EnergyTime.text(span.upperBound))
            $0.member("newest", floor.isImported(newestMs: newest?.timestampMs))
        }
    }

    /// Names, hides or shows a floor, and records how its meter counts.
    private func change(_ call: Call) async throws -> Response {
        let floor = try call.floor(energy.settings.rules)
        let body = try call.fields()
        let (name, clearsName, hidden) = (
            body.given("name")?.text, body.json["name"] == .null, body.given("hidden")?.flag
        )
        func edit(_ floor: inout FloorDocument) {
            if let name { floor.name = name } else if clearsName { floor.name = nil }
            if let hidden { floor.hidden = hidden }
        }
        let fromMs = try await body.pastMs("valid_from", energy.zoned().settings.rules)
        let corrections = [
            body.given("factor").map { MeterCorrection.factor(factor: $0.number, fromMs: fromMs) },
            body.given("net_phases").map { MeterCorrection.netPhases(isOn: $0.flag, fromMs: fromMs) },
        ].compactMap(\.self)
        let document =
            if corrections.isEmpty { try await energy.changeFloor(floor, edit) } else {
                try await energy.correct(floor: floor) { log, document in
                    log.add(corrections, comment: body.given("comment")?.text, by: call.author)
                    edit(&document)
                }?.floor
            }
        guard let document else { throw Problem.notFound("floor", "floor \(floor) has never reported") }
        return Response.object {
            $0.member("piano", floor)
            $0.member("name", document.name)
            $0.member("hidden", document.hidden)
            if let factor = body.given("factor") { $0.member("factor", factor.number) }
            if let nets = body.given("net_phases") { $0.member("net_phases", nets.flag) }
        }
    }

    private func remove(_ call: Call) async throws -> Response {
        let floor = try call.floor(energy.settings.rules)
        guard try await energy.removeFloor(floor) else {
            throw Problem.notFound("floor", "floor \(floor) has never reported")
        }
        return Response(status: .noContent)
    }
}

extension Operation {
    fileprivate static func listFloors(_ rules: EnergySettings, _ limits: GatewayLimits) -> Operation {
        Operation(
            "listFloors", .meters, "Lists floors by number, with their latest readings.",
            parameters: [
                .limit(limits), .cursor, .query("find", .text, "A floor number, or part of a floor's name."),
                .query(
                    "floors", .text(matching: "^[0-9]{1,7}(,[0-9]{1,7}){0,\(ListedFloor.namedMax - 1)}$"),
                    "Only these floors, as in `1,2,7`."),
            ],
            answers: [
                .json(
                    .page(
                        of: .object([
                            .required("piano", .floor(rules)), .optional("name", .text), .optional("hidden", .flag),
                            .optional("history", .flag, "False if only the floor's latest reading is kept."),
                            .optional(
                                "imported",
                                .object([
                                    .required("from", .moment), .required("to", .moment),
                                    .required(
                                        "newest", .flag,
                                        "True if the latest reading comes from a file, so that the floor is not silent."
                                    ),
                                ]), "The time that the floor's imports cover."),
                            .optional(
                                "factors",
                                .list(.object([.required("factor", .number), .optional("valid_from", .moment)])),
                                "The transformer ratios in the order of time. Readings are as the meter sent them."),
                            .required("latest", .reading(rules).orNull),
                        ]), [.required("count", .count, "Items on this page.")]))
            ])
    }

    fileprivate static func changeFloor(_ rules: EnergySettings) -> Operation {
        Operation(
            "changeFloor", .meters, "Names, hides or unhides a floor, and sets how its meter counts.",
            parameters: [.floor(rules)],
            body: .closed([
                .optional("name", .text(1...FloorDocument.nameBytesMax).orNull, "Null removes the name."),
                .optional("hidden", .flag),
                .optional(
                    "factor", .number(above: 0, upTo: 1e6),
                    "The ratio of the meter's transformers, which multiplies its energy, power and current."),
                .optional("net_phases", .flag, "Whether import and export within a quarter of an hour cancel out."),
                .optional(
                    "valid_from", .past(rules),
                    "The date or time from which `factor` and `net_phases` apply. Default: always."),
                Schema.correctionComment,
            ]).example(#"{"name":"Kitchen"}"#),
            answers: [
                .json(
                    .object([
                        .required("piano", .count), .required("name", .text.orNull), .required("hidden", .flag),
                        .optional("factor", .number), .optional("net_phases", .flag),
                    ])), .noFloor,
            ])
    }

    fileprivate static func removeFloor(_ rules: EnergySettings) -> Operation {
        Operation(
            "removeFloor", .meters, "Deletes a floor whose meter was removed.", parameters: [.floor(rules)],
            answers: [.empty("the floor was deleted"), .noFloor])
    }
}

extension PageCursor.List {
    fileprivate static let floors = PageCursor.List("floors")
}
