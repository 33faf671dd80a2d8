/// Which of several waiting orders is served first.
package enum DeliveryPriority: String, Sendable, Hashable, CaseIterable, Comparable {
    case low, normal, high, urgent

    /// Steps above `normal`.
    package var rank: Int {
        switch self {
        case .low: -1
        case .normal: 0
        case .high: 1
        case .urgent: 2
        }
    }

    /// Compares by rank.
    package static func < (one: Self, other: Self) -> Bool { one.rank < other.rank }
}

/// What a business states about an order beside its places and weight.
package struct DeliveryTerms: Sendable, Hashable {
    /// The business's own name for the order. Several deliveries may have the same one.
    package var reference: String?
    package var priority: DeliveryPriority
    /// The parcel is not picked up before this time, in milliseconds since 1970.
    package var earliestMs: Int64?
    /// The parcel should be dropped off by this time. One that is not is still delivered, and is marked as late.
    package var latestMs: Int64?

    /// The defaults are those of an order that states nothing.
    package init(
        reference: String? = nil, priority: DeliveryPriority = .normal, earliestMs: Int64? = nil, latestMs: Int64? = nil
    ) {
        self.reference = reference
        self.priority = priority
        self.earliestMs = earliestMs
        self.latestMs = latestMs
    }

    /// The terms with both ends of the window moved by `transform`.
    package func mappingWindow(_ transform: (Int64) -> Int64) -> DeliveryTerms {
        DeliveryTerms(
            reference: reference, priority: priority, earliestMs: earliestMs.map(transform),
            latestMs: latestMs.map(transform))
    }
}

extension Delivery {
    /// The `reason` of an order that waits for its earliest time.
    package static let scheduled = "scheduled"

    /// When the parcel may be picked up. Waiting times count from here.
    package var readyMs: Int64 { max(timestampMs, terms.earliestMs ?? timestampMs) }

    /// Whether the delivery is open, past its latest time, and not yet marked as late.
    package func isOverdue(nowMs: Int64) -> Bool {
        !status.isClosed && !isLate && !isReturning && nowMs > terms.latestMs ?? .max
    }
}
