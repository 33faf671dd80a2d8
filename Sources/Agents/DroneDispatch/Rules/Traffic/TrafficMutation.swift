/// A rule of ``TrafficControl`` that a simulated day can break on purpose, to show that the audit of its tracks notices.
package enum TrafficMutation: Sendable, CaseIterable {
    /// A drone that is late or off its track keeps its reservation.
    case ignoresDeviations
    /// Climbs and descents are not reserved.
    case reservesOnlyCruise
    /// A flight keeps its clearance when another one takes its slot.
    case keepsDisplacedClearances
}
