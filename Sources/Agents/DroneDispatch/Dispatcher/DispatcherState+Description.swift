import DroneDispatchRules

extension DispatcherState.Output: CustomStringConvertible {
    /// The action in a few words, for logs.
    package var description: String {
        switch self {
        case .assign(let delivery, let drone, _): "assign delivery \(delivery.value.id) to drone \(drone.value.id)"
        case .reassign(let delivery, _, let drone, _):
            "reassign delivery \(delivery.value.id) to drone \(drone.value.id)"
        case .explain(let delivery, _): "explain why delivery \(delivery.value.id) waits"
        case .advance(let delivery, _): "advance delivery \(delivery.value.id)"
        case .fail(let delivery, _): "fail delivery \(delivery.value.id)"
        case .withdraw(let delivery, let drone): "withdraw delivery \(delivery.value.id) from drone \(drone.value.id)"
        case .markLate(let delivery): "mark delivery \(delivery.value.id) as late"
        case .estimate(let delivery, _): "update the eta of delivery \(delivery.value.id)"
        case .instruct(let drone, _): "send a traffic instruction to drone \(drone.value.id)"
        case .free(let drone): "free drone \(drone.value.id)"
        case .order(let drone, _): "send an order to drone \(drone.value.id)"
        case .stand(let drone, _): "record where drone \(drone.value.id) stands"
        case .verifyDrone(let id, _): "verify drone \(id)"
        case .verifyDelivery(let id, _): "verify delivery \(id)"
        case .record: "record the fleet"
        case .recordCity: "record the city"
        case .stepDown: "step down"
        }
    }
}
