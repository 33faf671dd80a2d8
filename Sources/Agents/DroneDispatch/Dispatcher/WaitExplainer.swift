import DroneDispatchRules

/// The `reason` of a pending delivery.
enum WaitReason: String {
    case scheduled
    case areaClosed = "area_closed"
    case noSuitableDrone = "no_suitable_drone"
    case droneAlmostFree = "drone_almost_free"
    case higherPriorityFirst = "higher_priority_first"
    /// More deliveries are ahead of it than one round considers.
    case queued
    case dronesBusy = "drones_busy"
    case dronesCharging = "drones_charging"
    case dronesInactive = "drones_inactive"

    /// Whether a change to or from this reason is written at once. The others alternate by the second in a busy fleet.
    var isLasting: Bool { self == .scheduled || self == .areaClosed || self == .noSuitableDrone }
}

/// Writes into each pending delivery why it waits.
struct WaitExplainer: Sendable {
    /// The heaviest parcel that the drones of each status carry, in kilograms.
    private struct Payloads {
        var (busy, charging, idle, any) = (0.0, 0.0, 0.0, 0.0)
    }

    private let settings: FleetSettings
    private let limits: DispatcherLimits
    /// When the reason of a delivery was written, for as long as it has to keep that reason.
    private var explainedMs: [String: Int64] = [:]

    init(settings: FleetSettings, limits: DispatcherLimits) {
        self.settings = settings
        self.limits = limits
    }

    mutating func explain(after round: DispatchPolicy.Round, backlog: Backlog, in view: inout FleetView, nowMs: Int64) {
        explainedMs = explainedMs.filter { nowMs - $0.value < limits.explainEveryMs }
        guard !view.pendingIDs.isEmpty else { return }
        let payloads = payloads(of: view.drones)
        let deferred = Set(round.deferred.map(\.id))
        let unserved = Dictionary(round.unserved.map { ($0.id, $0.refusedBy) }) { first, _ in first }
        let assigned = Set(round.assigned.map(\.id))
        let highest = (round.unserved + round.deferred).map(\.priority).max() ?? .low

        func reason(for delivery: Delivery) -> WaitReason? {
            if nowMs < delivery.terms.earliestMs ?? .min { return .scheduled }
            if backlog.isClosed(delivery.id) { return .areaClosed }
            guard delivery.reason != nil || nowMs - delivery.readyMs >= limits.explainAfterMs else { return nil }
            if delivery.weightKg > payloads.any { return .noSuitableDrone }
            if deferred.contains(delivery.id) { return .droneAlmostFree }
            // The delivery keeps the words of the vehicle that refused it.
            if isRefusedByAll(delivery, unserved[delivery.id] ?? [], view.drones) { return nil }
            if delivery.terms.priority < highest { return .higherPriorityFirst }
            if unserved[delivery.id] == nil { return .queued }
            // An idle drone that carries the weight and did not take it lacks the energy.
            if delivery.weightKg <= payloads.idle { return .dronesCharging }
            if delivery.weightKg <= payloads.busy { return .dronesBusy }
            return delivery.weightKg <= payloads.charging ? .dronesCharging : .dronesInactive
        }

        var written = 0
        for id in view.pendingIDs where written < limits.explainedAtOnce && !assigned.contains(id) {
            guard let delivery = view.unheldDelivery(id),
                let reason = reason(for: delivery.value), reason.rawValue != delivery.value.reason
            else { continue }
            let isNews =
                reason.isLasting || delivery.value.reason.map { WaitReason(rawValue: $0)?.isLasting == true } ?? true
            if isNews || explainedMs[id] == nil, view.start(.explain(delivery, reason: reason.rawValue)) {
                written += 1
                explainedMs[id] = nowMs
            }
        }
    }

    private func payloads(of drones: [Drone]) -> Payloads {
        var payloads = Payloads()
        for drone in drones where drone.fault == nil {
            let limit = settings.profile(of: drone).payloadLimitKg
            payloads.any = max(payloads.any, limit)
            switch drone.status {
            case .busy: payloads.busy = max(payloads.busy, limit)
            case .idle: payloads.idle = max(payloads.idle, limit)
            case .charging, .retiring: payloads.charging = max(payloads.charging, limit)
            case .inactive: break
            }
        }
        return payloads
    }

    private func isRefusedByAll(_ delivery: Delivery, _ refusedBy: [String], _ drones: [Drone]) -> Bool {
        !refusedBy.isEmpty
            && !drones.contains {
                $0.fault == nil && delivery.weightKg <= settings.profile(of: $0).payloadLimitKg
                    && !refusedBy.contains($0.id)
            }
    }
}
