/// A rule of ``TrafficControl`` that a simulated day can break on purpose, to show that the audit of its tracks notices.
package enum TrafficMutation: String, Sendable, CaseIterable {
    /// A drone that is late or off its track keeps its reservation.
    case ignoresDeviations
    /// Climbs and descents are not reserved.
    case reservesOnlyCruise
    /// A flight keeps its clearance when another one takes its slot.
    case keepsDisplacedClearances

    /// A vehicle that falls silent in the air occupies nothing.
    case forgetsSilentInAir
    /// A vehicle that is switched off on the ground occupies nothing.
    case forgetsSilentOnGround
    /// A vehicle in a failsafe occupies only the air below it.
    case forgetsRouteInFailsafe
    /// A vehicle that waits for a place keeps its own, although another one waits for that.
    case keepsNeededPlace
    /// A vehicle takes off for any occupied site, and hovers until it is free.
    case countsOnEveryOccupantLeaving
    /// A pick-up or a drop-off at a charge point needs no place.
    case countsPlacesOnlyToCharge

    /// Those that simulated drones show. The others need the vehicles of a ``VehicleWorld``.
    package static let ofReservations: [Self] = [.ignoresDeviations, .reservesOnlyCruise, .keepsDisplacedClearances]
}
