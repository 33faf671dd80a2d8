import EnergyGuardRules
import Gateway
import HTTPTypes
import JSON
import Wire

extension BuildingRoutes {
    private struct WasteList: Encodable {
        let count: Int
        let items: [WasteDocument]
        let unexamined: [Int]
    }

    /// The most meters times days that one request reads, including the half year before its range.
    private static let wasteMeterDaysMax: Int64 = 20_000

    var wasteRoute: Route {
        Route(
            .get, "/building/waste", .client, .listWaste(energy.settings.rules), touches: .all(.read, .floor)
        ) { try await zoned().listWaste($0) }
    }

    private func listWaste(_ call: Call) async throws -> Response {
        let range = try range(call).current
        let part = try await part(call)
        let floors = part.visits.sorted { $0.depth < $1.depth }.compactMap(\.node.floor)
        let metersMax = Int(Self.wasteMeterDaysMax * CivilTime.dayMs / (Int64(range.count) + BaseLoadWatch.memoryMs))
        let found = try await energy.waste(floors: Set(floors.prefix(metersMax)), of: part, in: range)
        let items = try await energy.priced(Array(found.prefix(energy.settings.listMax)))
        let list = WasteList(count: found.count, items: items, unexamined: Array(floors.dropFirst(metersMax)))
        return .json(try JSONDocument.encode(list))
    }
}

extension Operation {
    fileprivate static func listWaste(_ rules: EnergySettings) -> Operation {
        let list = Schema.object([
            .required("count", .count, "All findings, of which the largest 1,000 are listed."),
            .required("items", .list(WasteDocument.schema)),
            .required("unexamined", .list(.floor(rules)), "The meters beyond the limit of one request."),
        ])
        return Operation(
            "listWaste", .building,
            "Lists the raised nights, weekends and base loads that overlap a range, largest first.",
            parameters: part(rules) + fromAndTo,
            answers: [.json(list)] + partProblems)
    }
}
