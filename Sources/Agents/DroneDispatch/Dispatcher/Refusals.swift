import DroneDispatchRules

/// Who is not asked to take a delivery, since it has refused it not long ago.
struct Refusals: Sendable {
    /// Since when deliveries wait that somebody has refused, ms.
    private var sinceMs: [String: Int64] = [:]

    /// The drones that a waiting delivery does without: those that refused it, until nobody else has taken it for `lastingMs`.
    mutating func current(of delivery: Delivery, nowMs: Int64, lastingMs: Int64) -> [String] {
        guard !delivery.refusedBy.isEmpty else { return [] }
        let begin = sinceMs[delivery.id] ?? nowMs
        sinceMs[delivery.id] = begin
        return nowMs - begin < lastingMs ? delivery.refusedBy : []
    }

    /// Forgets a delivery that waits no more.
    mutating func forget(_ id: String) { sinceMs[id] = nil }
}
