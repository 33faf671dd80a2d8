import ApplicationKit
import DroneDispatchRules
package import Gateway
import HTTPTypes
import JSON

extension FleetStoreError: ProblemConvertible {
    /// The problem that HTTP clients get.
    package var problem: Problem {
        switch self {
        case .notFound(let key):
            let parts = key.split(separator: ":", maxSplits: 1)
            return .notFound(String(parts.first ?? "key"), "there is no \(parts.joined(separator: " "))")
        case .invalid(let fields): return .invalidBody(fields)
        case .refusedEarlier(let fields): return Problem.invalidBody(fields).replayed
        case .refused(let refusal): return .conflict("conflict", refusal.description)
        case .closure(.invalid(let field, let problem)):
            return .invalidBody([FieldError(field: field, detail: problem)])
        case .closure(.tooMany): return .conflict("too_many_closures", description)
        case .closure(.unknown): return .notFound("closure", description)
        case .idempotencyKeyReused:
            return Problem(
                .unprocessableContent, "idempotency_key_reused", "The idempotency key was used for another order",
                "send the same body with it, or another key")
        case .notAVehicle: return .conflict("not_a_vehicle", description)
        case .onMission: return .conflict("on_mission", description)
        case .missionGone: return .conflict("mission_gone", description)
        case .contended(let key):
            return Problem(
                .serviceUnavailable, "overloaded", "Others keep changing the document", key, retryAfterSeconds: 1)
        case .damaged(let error): return .conflict("damaged_document", error.description)
        case .cluster(let error): return Problem(error)
        }
    }
}

extension Problem {
    static let fleetStarting = Problem(
        .serviceUnavailable, "starting", "The statistics are not available yet", "the deliveries are still being read",
        retryAfterSeconds: 1)
}
