import Wire

/// The traces in which deliveries were ordered, so that their assignment belongs to them too.
struct OrderTraces {
    /// Deliveries that wait with a trace, at most; beyond it the oldest order goes on without.
    static let countMax = 1_000
    private var contexts: [String: TraceContext] = [:]
    /// How long an assignment waits for the event of an order that a scan has seen first, in milliseconds.
    static let eventWaitMs: UInt64 = 1_000
    /// Until when each of those events is awaited, by the monotonic clock.
    private var awaited: [String: UInt64] = [:]

    mutating func expectEvent(of delivery: String, nowMs: UInt64) {
        if awaited.count >= Self.countMax { awaited = awaited.filter { $0.value > nowMs } }
        if awaited.count < Self.countMax { awaited[delivery] = nowMs + Self.eventWaitMs }
    }

    func awaitsEvent(of delivery: String, nowMs: UInt64) -> Bool { awaited[delivery] ?? 0 > nowMs }

    /// Takes in that a delivery was ordered, perhaps in a trace.
    mutating func insert(_ context: TraceContext?, of delivery: String) {
        awaited[delivery] = nil
        contexts[delivery] = context
        if contexts.count > Self.countMax, let oldest = contexts.keys.min() { contexts[oldest] = nil }
    }

    /// The trace of a delivery that is being assigned; it ends there.
    mutating func take(_ delivery: String) -> TraceContext? { contexts.removeValue(forKey: delivery) }
}
