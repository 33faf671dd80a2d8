/// The numbers of the dispatcher's policy. Durations are in flight time, which a fast simulator shortens.
///
/// Costs are in milliseconds of delivery time. The weights were tuned with `stormo bench dispatch` on seed 101, which its published results leave out.
package struct PolicySettings: Sendable, Hashable {
    /// Whether drones are sent to the charge points near recent orders.
    package var repositions = true
    /// A drone that will be free within this time is a candidate; 0 considers only the drones that are free now.
    package var lookAheadMs = 300_000.0
    /// An order never loses a drone to one of its priority that became due this much later, unless that one is pressing.
    package var overtakingMs = 1_800_000.0
    /// A drone that leaves ahead of a window plans to be at the pick-up this much early.
    let earlyMs = 30_000.0

    /// The cost that an order loses for each millisecond that it has waited, so that none waits forever. Under overload, less
    /// shortens the mean delivery time and lengthens the longest ones.
    package let ageing = 0.15
    /// The cost of a millisecond of empty or slow flight to the orders that come later.
    package let flightWeight = 0.5
    /// The share of the loaded leg that counts against an order when drones are short.
    package let loadedWeight = 0.7
    /// The cost of each class by which a drone is larger than its parcel needs, when no drone is idle.
    let oversizeMs = 60_000.0
    /// The share of a drone's worth to the coverage that counts against assigning it.
    let coverageWeight = 0.8
    /// The gain that repositioning a drone must bring beyond the cost of its flight.
    let moveGainMs = 30_000.0
    /// An order of low priority ranks like a normal one that was placed this much later.
    let lowPriorityDelayMs = 7_200_000.0
    /// An order is pressing while it has less than this time to spare before its latest time.
    let pressingMs = 1_800_000.0

    package init() {}

    /// One step of priority outweighs any flight and any realistic wait.
    private static let priorityStepMs = 1e11
    /// One cohort outweighs any flight, and all cohorts together weigh less than a pressing time.
    private static let (cohortStepMs, cohortsMax) = (1e7, 4_000.0)

    /// The wait by which an order ranks.
    func seniorityMs(of order: WaitingDelivery) -> Double {
        Double(order.waitedMs) - (order.priority == .low ? lowPriorityDelayMs : 0)
    }

    /// How far an order is ahead of a new, normal one when both want the same drone.
    func precedenceMs(of order: WaitingDelivery) -> Double {
        let rankMs = Double(max(0, order.priority.rank)) * Self.priorityStepMs + seniorityMs(of: order) * ageing
        guard let spareMs = order.spareMs, (0..<pressingMs).contains(spareMs) else {
            return rankMs - min(order.cohort, Self.cohortsMax) * Self.cohortStepMs
        }
        return rankMs + Self.priorityStepMs / 2 - spareMs
    }

    /// The weight of an order's delivery time: of two orders that both get a drone, the more urgent one gets the sooner drone.
    func urgency(of order: WaitingDelivery) -> Double {
        switch order.priority {
        case .low: 0.5
        case .normal: 1
        case .high: 4
        case .urgent: 16
        }
    }
}
