/// A change of an open order. A nil member stays as it is, and `.some(nil)` removes an end of the window.
package struct DeliveryCorrection: Sendable, Hashable {
    package var origin: GeoPoint?
    package var destination: GeoPoint?
    package var priority: DeliveryPriority?
    /// Unix milliseconds.
    package var earliestMs: Int64??
    /// Unix milliseconds. A new value also removes the mark of being late.
    package var latestMs: Int64??

    package init() {}

    /// Whether it is too late for this correction once the parcel is on board.
    package var concernsPickUp: Bool { origin != nil || earliestMs != nil }

    /// The correction without the members that the delivery has already, so that repeating it changes nothing.
    package func reduced(for delivery: Delivery) -> DeliveryCorrection {
        var rest = self
        if origin == delivery.origin { rest.origin = nil }
        if destination == delivery.destination, !delivery.isReturning { rest.destination = nil }
        if priority == delivery.terms.priority { rest.priority = nil }
        if earliestMs == .some(delivery.terms.earliestMs) { rest.earliestMs = nil }
        if latestMs == .some(delivery.terms.latestMs) { rest.latestMs = nil }
        return rest
    }

    func applied(to delivery: Delivery) -> Delivery {
        var next = delivery
        if let origin { next.origin = origin }
        if let destination { (next.destination, next.isReturning) = (destination, false) }
        if let priority { next.terms.priority = priority }
        if let earliestMs { next.terms.earliestMs = earliestMs }
        if let latestMs { (next.terms.latestMs, next.isLate) = (latestMs, false) }
        return next
    }
}

extension Delivery {
    /// The place to which the parcel is flown.
    package var dropOff: GeoPoint { isReturning ? origin : destination }
}
