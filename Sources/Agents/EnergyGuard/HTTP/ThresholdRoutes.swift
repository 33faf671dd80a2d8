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
                .put, "/admin/thresholds", .admin, .setThresholds(energy.settings.rules),
                touches: .closed, setThresholds),
        ]
    }

    private func thresholds(_ call: Call) async throws -> Response {
        let (thresholds, version) = try await energy.thresholds()
        let tag = version?.description ?? Self.unsetVersion
        let headers: HTTPFields = [.eTag: EntityTag.quoted(tag)]
        if let header = call.header(.ifNoneMatch), EntityTag.isNamed(tag, in: header) {
            return Response(status: .notModified, headers: headers)
        }
        return .json(try ThresholdsDocument(thresholds).encoded(), headers: headers)
    }

    private func setThresholds(_ call: Call) async throws -> Response {
        let thresholds = Thresholds(try call.fields())
        var condition = try WriteCondition(call)
        // Whoever read the defaults and changes them expects that nobody has set any.
        if condition == .version(Self.unsetVersion) { condition = .absent }
        let answer = try await condition.apply(to: EnergyKeys.thresholds, gateway) { wanted throws(ClientError) in
            try await energy.setThresholds(thresholds, if: wanted)
        }
        call.logger.notice("thresholds changed", metadata: ["by": "\(call.identity.name)"])
        return .json(
            try ThresholdsDocument(thresholds).encoded(),
            headers: answer.version.map { [.eTag: EntityTag.quoted($0.description)] } ?? [:])
    }
}
