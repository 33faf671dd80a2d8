import ApplicationKit
import EnergyGuardRules
import Gateway
import HTTPTypes
import JSON
import StormoClient
import Wire

/// The building as a whole: its meters, its report, and the consumption of all meters as CSV.
struct BuildingRoutes {
    let gateway: GatewayContext
    let energy: EnergyStore

    /// The longest range: ten calendar years.
    private static let daysMax: Int64 = 3_660
    /// The most meters times days that one request reads.
    private static let meterDaysMax: Int64 = 200_000
    /// The most periods in a report: a year of hours.
    private static let periodsMax = 9_000
    /// The most periods times nodes in a CSV file.
    private static let linesMax = 500_000
    /// A report has the periods of a node's children only if there are no more than this.
    static let chartedChildrenMax = 12

    var routes: [Route] {
        let rules = energy.settings.rules
        return [
            Route(.get, "/building", .client, .readBuilding(rules), touches: .all(.read, .floor)) {
                try await zoned().describe($0)
            },
            Route(.get, "/building/report", .client, .readBuildingReport(rules), touches: .all(.read, .floor)) {
                try await zoned().report($0)
            },
            Route(
                .get, "/building/consumption.csv", .client, .exportBuildingConsumption(rules),
                touches: .all(.read, .floor)
            ) { try await zoned().csv($0) },
            wasteRoute,
        ]
            + BuildingDocumentRoutes<MeterTreeDocument>(gateway: gateway, energy: energy)
            .routes(at: "/admin/meters", read: .readMeterTree(rules), replace: .setMeterTree(rules))
            + BuildingDocumentRoutes<TariffDocument>(gateway: gateway, energy: energy)
            .routes(at: "/admin/tariff", read: .readTariff, replace: .setTariff)
    }

    func zoned() async throws -> Self { Self(gateway: gateway, energy: try await energy.zoned()) }

    private var zone: CivilZone { energy.settings.rules.baseline.zone }

    private func describe(_ call: Call) async throws -> Response {
        let part = try await part(call)
        let ranges = try await pipelined(part.visits, inFlightMax: energy.settings.inFlightMax) {
            [energy] visit throws(ClientError) -> Range<Int64>? in
            guard let floor = visit.node.floor else { return nil }
            return try await energy.dataRange(floor: floor)
        }
        return Response.object {
            $0.member("name", part.tree.name)
            $0.member("time_zone", zone.name)
            $0.member("time_zone_known", energy.settings.zone != nil)
            $0.member("now", EnergyTime.text(EnergyTime.nowMs(), zone: zone))
            $0.name("nodes")
            $0.array { writer in
                for (visit, range) in zip(part.visits, ranges) {
                    writer.object {
                        $0.members(of: visit, in: part)
                        $0.optionalObject("data", range) { $0.members(of: $1, zone: zone) }
                    }
                }
            }
        }
    }

    private func report(_ call: Call) async throws -> Response {
        let range = try range(call)
        let part = try await part(call)
        let period = try call.query.word("by", ConsumptionPeriod.self) ?? Self.usualPeriod(for: range)
        let periods = range.periods(period)
        guard periods.count <= Self.periodsMax else {
            throw Problem.invalidParameter(
                "by", "makes \(periods.count) periods; a report has at most \(Self.periodsMax)")
        }
        let contract = try await energy.document(TariffDocument.self).value
        var tariffs = TariffSchedule(contract.periods, zone: energy.settings.zone)
        for span in range.spans where tariffs?.isDynamic(in: span) == true {
            let prices = try await energy.marketPrices(in: span)
            tariffs?.marketPrices.merge(prices) { first, _ in first }
        }
        let chartsChildren = part.visits.count { $0.depth == 1 } <= Self.chartedChildrenMax
        let rows = try await rows(
            of: part, in: range.spans, days: range.days,
            by: BuildingReport(
                range: range, tariffs: tariffs, supply: part.tree.root, periods: periods,
                periodsDepth: chartsChildren ? 1 : 0))
        let document = ReportDocument(
            part: part, range: range, period: period, periods: periods, currency: contract.tariff?.currency, rows: rows)
        return Response.object { document.writeMembers(to: &$0) }
    }

    private func csv(_ call: Call) async throws -> Response {
        let range = try range(call)
        let part = try await part(call)
        let periods = range.periods(try call.query.word("by", ConsumptionPeriod.self) ?? .day)
            .filter { $0.overlaps(range.elapsed) }
        guard periods.count * part.visits.count <= Self.linesMax else {
            throw Problem.invalidParameter(
                "by",
                "makes \(periods.count * part.visits.count) lines, and a file has at most \(Self.linesMax): "
                    + "choose a longer period or a shorter range")
        }
        let rows = try await rows(
            of: part, in: [range.current], days: range.days,
            by: BuildingReport(range: range, tariffs: nil, supply: part.tree.root, periods: periods, periodsDepth: .max)
        )
        var response = Response.text(
            ConsumptionTable.text(rows, of: part, periods: periods, zone: zone), type: "text/csv; charset=utf-8")
        let day = EnergyTime.text(range.current.lowerBound, zone: zone).prefix(10)
        response.headers[.contentDisposition] = "attachment; filename=\"consumption-\(day).csv\""
        return response
    }

    private func rows(of part: BuildingPart, in spans: [Range<Int64>], days: Int64, by report: BuildingReport)
        async throws
        -> [BuildingReport.Row]
    {
        let meters = Int64(part.meters.count)
        guard meters * days <= Self.meterDaysMax else {
            throw Problem.invalidParameter(
                "from",
                "is too far before to: \(meters) meters can be read for \(Self.meterDaysMax / meters) days at once")
        }
        return try await energy.rows(of: part, in: spans, by: report)
    }

    /// Returns the part of the building that `floor` or `group` selects.
    func part(_ call: Call) async throws -> BuildingPart {
        let floor = try call.query.integer("floor", in: energy.settings.rules.reading.floors)
        guard floor == nil || call.query["group"] == nil else {
            throw Problem.invalidParameter("group", "cannot be combined with floor")
        }
        let node = floor.map(MeterTree.Node.meter) ?? call.query["group"].map(MeterTree.Node.group)
        guard let part = try await energy.buildingPart(under: node) else {
            throw Problem.notFound("meter", "the building has no \(node ?? .site)")
        }
        guard part.meters.count <= BuildingPart.metersMax else {
            throw Problem.conflict(
                "too_many_meters",
                "the building has more than \(BuildingPart.metersMax) meters: ask for one floor or group of the meter tree"
            )
        }
        return part
    }

    /// Returns the range of `from` and `to`. By default it begins with the present month, and ends with the month in which it begins.
    func range(_ call: Call) throws(Problem) -> ReportRange {
        let (nowMs, month) = (EnergyTime.nowMs(), ConsumptionPeriod.month)
        let givenToMs = try moment("to", call)
        let fromMs = try moment("from", call) ?? month.start(of: givenToMs.map { $0 - 1 } ?? nowMs, zone: zone)
        let toMs = givenToMs ?? month.next(after: month.start(of: fromMs, zone: zone), zone: zone)
        guard fromMs < toMs else { throw .invalidParameter("from", "is not before to, which is not part of the range") }
        guard fromMs >= energy.settings.rules.reading.earliestMs - CivilTime.dayMs else {
            throw .invalidParameter("from", "is before 2000, and no reading is")
        }
        guard toMs - fromMs <= Self.daysMax * CivilTime.dayMs else {
            throw .invalidParameter("from", "is more than ten years before to")
        }
        return ReportRange(
            fromMs: fromMs, toMs: toMs, nowMs: nowMs, zone: zone,
            comparison: try call.query.word("compare", ReportRange.Comparison.self) ?? .previous)
    }

    /// Reads a time, or a date as the start of that day in the building's zone.
    private func moment(_ name: String, _ call: Call) throws(Problem) -> Int64? {
        guard let text = call.query[name], text.utf8.count == 10, text.contains("-") else {
            return try call.query.moment(name)
        }
        guard let startMs = EnergyTime.start(ofDate: text, zone: zone) else {
            throw .invalidParameter(name, "expected a date as in 2026-11-30, or a time; found \"\(text)\"")
        }
        return startMs
    }

    /// Chooses a period that gives a chart at most about 200 bars.
    private static func usualPeriod(for range: ReportRange) -> ConsumptionPeriod {
        switch range.days {
        case ...2: .quarter
        case ...8: .hour
        case ...190: .day
        case ...1_830: .month
        default: .year
        }
    }
}

extension ReportRange {
    /// The length to the nearest day.
    fileprivate var days: Int64 { (Int64(current.count) + CivilTime.dayMs / 2) / CivilTime.dayMs }
}
