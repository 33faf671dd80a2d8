import Wire

/// A rule of cut links and partial outages that builds with `MUTANTS` can break on purpose, to show that the simulator notices it.
package enum LinkMutation: String, BreakableRule {
    // Elections.
    case strandedPrimaryStays, cutsUnreported, takesOverWithoutReach, handsOverAcrossCut
    // Requests.
    case lostRegisterHidesTopic, coordinatorWaitsAcrossCut, proposesWithoutQuorum
    case timerWaitsAcrossCut, timerPassedDespitePeer
    // The balancer.
    case levelsOntoDeadNode, levelsAcrossCut
}
