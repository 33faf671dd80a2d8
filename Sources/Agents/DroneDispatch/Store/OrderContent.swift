import DroneDispatchRules

/// What makes two orders the same, in the precision of the stored document. The terms are absent where they have their defaults.
struct OrderContent: Codable, Equatable, Sendable {
    private let origin: PositionDocument
    private let destination: PositionDocument
    private let weight: Double
    private let reference: String?
    private let priority: String?
    private let earliestMs: Int64?
    private let latestMs: Int64?

    init(_ demand: DeliveryDemand, _ terms: DeliveryTerms) {
        origin = PositionDocument(demand.origin)
        destination = PositionDocument(demand.destination)
        weight = demand.weightKg
        reference = terms.reference
        priority = terms.priority == .normal ? nil : terms.priority.rawValue
        earliestMs = terms.earliestMs
        latestMs = terms.latestMs
    }

    var demand: DeliveryDemand {
        DeliveryDemand(origin: origin.point, destination: destination.point, weightKg: weight)
    }

    var terms: DeliveryTerms {
        DeliveryTerms(
            reference: reference, priority: priority.flatMap(DeliveryPriority.init(rawValue:)) ?? .normal,
            earliestMs: earliestMs, latestMs: latestMs)
    }
}
