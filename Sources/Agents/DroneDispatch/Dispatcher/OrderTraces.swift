import Wire

/// The traces in which deliveries were ordered, so that their assignment belongs to them too.
struct OrderTraces {
    /// Deliveries that wait with a trace, at most; beyond it the oldest order goes on without.
    static let countMax = 1_000
    private var contexts: [String: TraceContext] = [:]

    /// Takes in that a delivery was ordered in a trace.
    mutating func insert(_ context: TraceContext, of delivery: String) {
        contexts[delivery] = context
        if contexts.count > Self.countMax, let oldest = contexts.keys.min() { contexts[oldest] = nil }
    }

    /// The trace of a delivery that is being assigned; it ends there.
    mutating func take(_ delivery: String) -> TraceContext? { contexts.removeValue(forKey: delivery) }
}
