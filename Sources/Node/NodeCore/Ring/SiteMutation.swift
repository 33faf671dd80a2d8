import Wire

/// A rule of surviving and repairing a lost zone that builds with `MUTANTS` can break on purpose, to show that the simulator notices it.
package enum SiteMutation: String, BreakableRule {
    case zoneHoldsMajority, acceptorsIgnoreZones, partitionsSpreadOverParts, scanCountsSingleMembers
    case outdatedRingStays
}
