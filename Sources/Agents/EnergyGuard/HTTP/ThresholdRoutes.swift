import EnergyGuardRules
import Gateway
import HTTPTypes
import JSON
import Logging
import StormoClient
import Wire
import WireTransport

/// Calls of the building's limits: `/admin/thresholds`.
struct ThresholdRoutes {
    let gateway: GatewayContext
    let energy: EnergyStore

    /// The version of thresholds that nobody has set: the defaults.
    private static let unsetVersion = "default"

    var routes: [Route] {
        [
            Route(
                .get, "/admin/thresholds", .client, .readThresholds(energy.settings.rules),
                touches: .all(.read, .floor), thresholds),
            Route(
                .put, "/admin/thresholds", .admin, Operation.setThresholds(energy.settings.rules).checkedByHandler,
                touches: .closed, setThresholds),
            Route(
                .get, "/floors/{n}/proposed-limits", .client, .proposeLimits(energy.settings.rules),
                touches: .path(.read, .floor, "n"), propose),
        ]
    }

    private func thresholds(_ call: Call) async throws -> Response {
        let (thresholds, version) = try await energy.thresholds()
        let tag = version?.description ?? Self.unsetVersion
        let headers: HTTPFields = [.eTag: EntityTag.quoted(tag)]
        if let header = call.header(.ifNoneMatch), EntityTag.isNamed(tag, in: header) {
            return Response(status: .notModified, headers: headers)
        }
        return .json(try OriginalEnergy.shown(thresholds), headers: headers)
    }

    private func propose(_ call: Call) async throws -> Response {
        let floor = try call.floor(energy.settings.rules)
        guard let data = try await energy.dataRange(floor: floor) else {
            throw Problem.notFound("floor", "floor \(floor) has no history")
        }
        let endMs = ConsumptionPeriod.quarter.start(of: data.upperBound, zone: .utc)
        let quarters = try await energy.quarters(floor: floor, in: endMs - 365 * CivilTime.dayMs..<endMs).drawn
        let factors = try await energy.corrections(floor: floor).inForce.factors
        let importedMs = try await energy.floors(numbers: [floor]).first?.document.imported?.upperBound ?? .min
        let readings = try await energy.readings(floor: floor, limit: energy.settings.listMax).map(\.reading).map {
            $0.timestampMs > importedMs ? $0.scaled(by: factors.factor(atMs: $0.timestampMs)) : $0
        }
        guard
            let proposal = LimitProposal(
                quartersKw: quarters.map { 4 * $0.kwh }, readings: readings,
                settings: energy.settings.rules.detector)
        else {
            throw Problem.conflict(
                "too_little_history", "floor \(floor) needs at least a day of consumption for a proposal")
        }
        return Response.object {
            $0.member("days", quarters.count / 96)
            $0.member("usual_peak_kw", proposal.usualPeakKw.thousandths)
            $0.optionalObject("limits", proposal.limits) { writer, limits in
                for limit in Limit.allCases { if let value = limits[limit] { writer.member(limit.rawValue, value) } }
            }
        }
    }

    private func setThresholds(_ call: Call) async throws -> Response {
        var json = call.json
        if OriginalEnergy.hasLimitNames(json) {
            json = try OriginalEnergy.translated(limits: json, current: await energy.thresholds().thresholds)
        }
        let thresholds = Thresholds(try BodyReview(json, against: .thresholds(energy.settings.rules)).accept())
        var condition = try WriteCondition(call)
        // Whoever read the defaults and changes them expects that nobody has set any.
        if condition == .version(Self.unsetVersion) { condition = .absent }
        let answer = try await condition.apply(to: EnergyKeys.thresholds, gateway) { wanted throws(ClientError) in
            try await energy.setThresholds(thresholds, if: wanted)
        }
        call.logger.notice("thresholds changed", metadata: ["by": "\(call.identity.name)"])
        return .json(
            try OriginalEnergy.shown(thresholds),
            headers: answer.version.map { [.eTag: EntityTag.quoted($0.description)] } ?? [:])
    }
}

extension Operation {
    fileprivate static func proposeLimits(_ rules: EnergySettings) -> Operation {
        let proposal = Schema.object([
            .required("days", .count, "The length of the history."),
            .required("usual_peak_kw", .number, "The power that 99.9 % of the quarters of an hour stayed within."),
            .required(
                "limits", .object([.required("kw", .number), .optional("amp", .number), .required("dkwh", .number)])),
        ])
        return Operation(
            "proposeLimits", .alerts, "Proposes upper limits from a floor's last year of data, and stores nothing.",
            parameters: [.floor(rules)],
            answers: [
                .json(proposal), .noFloor,
                .problem(.conflict, "too_little_history", "the floor has less than a day of consumption"),
            ])
    }
}
