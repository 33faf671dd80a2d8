import EnergyGuardRules
import Gateway
import HTTPTypes
import JSON
import Logging
import StormoClient
import Wire
import WireTransport

/// Calls of readings and of what is known of each floor: `/readings`, `/floors`.
struct ReadingRoutes {
    let gateway: GatewayContext
    let energy: EnergyStore

    var routes: [Route] {
        let (rules, pages) = (energy.settings.rules, gateway.configuration.limits)
        return [
            Route(
                .post, "/readings", .client,
                Operation.takeReadings(rules, most: energy.settings.inputMax).quick.takingNonFinite,
                touches: .bodyNames(.write, .floor, Self.floorNames), take),
            Route(.get, "/floors", .client, .listFloors(rules, pages), touches: .filtered(.floor), floors),
            Route(
                .get, "/floors/{n}/readings", .client, .readReadings(rules, pages), touches: .path(.read, .floor, "n"),
                readings),
            Route(
                .get, "/floors/{n}/baseline", .client, .readBaseline(rules), touches: .path(.read, .floor, "n"),
                baseline),
            Route(
                .get, "/floors/{n}/consumption", .client, .readConsumption(rules), touches: .path(.read, .floor, "n"),
                consumption),
            Route(.put, "/floors/{n}", .operator, .changeFloor(rules), touches: .closed, change),
            Route(.delete, "/floors/{n}", .operator, .removeFloor(rules), touches: .closed, remove),
        ]
    }

    private var limits: ReadingLimits { energy.settings.rules.reading }

    /// The floors that a body reports for, read as ``ReadingInput`` reads them. A reading without a valid floor is never stored.
    @Sendable private static func floorNames(in body: JSONValue) -> [String] {
        let readings = if case .array(let elements) = body { elements } else { [body] }
        return readings.compactMap { reading in
            var fields = FieldReader(reading)
            return fields?.integer("piano").map(String.init)
        }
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
            FieldError.write(batch.problems.map(FieldError.init), to: &$0)
        }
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
        let latest = try await energy.latestWithHistory(floors: shown.map(\.piano))
        var items: [(floor: ListedFloor, latest: [UInt8]?, hasHistory: Bool)] = []
        for (floor, found) in zip(shown, latest) { items.append((floor, found.reading?.encoded(), found.hasHistory)) }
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
                        $0.name("latest")
                        if let latest = item.latest { $0.raw(latest) } else { $0.null() }
                    }
                }
            }
            let last = shown.last.map { Array(String($0.piano).utf8) }
            $0.member("next_cursor", page.count > limit ? last.map { PageCursor.text(.floors, $0) } : nil)
        }
    }

    /// Names, hides or shows a floor.
    private func change(_ call: Call) async throws -> Response {
        let floor = try floor(call)
        var fields = try FieldReader(call)
        let name = fields.has("name") ? fields.text("name") : nil
        if let name, name.utf8.count > FloorDocument.nameBytesMax {
            fields.add("name", "expected at most \(FloorDocument.nameBytesMax) bytes, found \(name.utf8.count)")
        }
        let hidden =
            fields.has("hidden")
            ? fields.member("hidden", "true or false") { if case .bool(let value) = $0 { value } else { nil } } : nil
        try fields.check()
        let clearsName = call.json["name"] == .null
        guard
            let document = try await energy.changeFloor(
                floor,
                { floor in
                    if let name { floor.name = name } else if clearsName { floor.name = nil }
                    if let hidden { floor.hidden = hidden }
                })
        else { throw Problem.notFound("floor", "floor \(floor) has never reported") }
        return Response.object {
            $0.member("piano", floor)
            $0.member("name", document.name)
            $0.member("hidden", document.hidden)
        }
    }

    private func remove(_ call: Call) async throws -> Response {
        let floor = try floor(call)
        guard try await energy.removeFloor(floor) else {
            throw Problem.notFound("floor", "floor \(floor) has never reported")
        }
        return Response(status: .noContent)
    }

    private func consumption(_ call: Call) async throws -> Response {
        let floor = try floor(call)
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

    private func floor(_ call: Call) throws -> Int {
        let text = call.parameter("n")
        guard let floor = Int(text), String(floor) == text, limits.floors.contains(floor) else {
            throw Problem.notFound("floor", "there is no floor \(text)")
        }
        return floor
    }

    private func baseline(_ call: Call) async throws -> Response {
        let floor = try floor(call)
        guard let baseline = try await energy.baseline(floor: floor) else {
            throw Problem.notFound("baseline", "nothing has been learned of floor \(floor) yet")
        }
        return .json(try baseline.encoded())
    }

    private func readings(_ call: Call) async throws -> Response {
        let floor = try floor(call)
        let pageLimits = gateway.configuration.limits
        let limit = try call.query.integer("limit", in: 1...pageLimits.pageMax) ?? pageLimits.pageDefault
        let readings = try await energy.readings(
            floor: floor, limit: limit, sinceMs: try call.query.moment("since") ?? call.query.moment("from"),
            untilMs: try call.query.moment("until") ?? call.query.moment("to"))
        let items = readings.map { $0.encoded() }
        return Response.list(items)
    }
}

extension PageCursor.List {
    fileprivate static let floors = PageCursor.List("floors")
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
