import DroneDispatchRules

/// Bounds and rhythms of the dispatcher's decisions.
package struct DispatcherLimits: Sendable, Hashable {
    /// Actions being carried out at once; more wait for the next round. It bounds the requests in flight.
    package var actionsMax = 512
    /// Waiting deliveries that one round matches; see `RoundLimits`.
    package var consideredPerRound = RoundLimits().consideredMax
    /// Routes that one job plans around no-fly areas in a round.
    package var searchesPerRound = RoundLimits().searchesMax
    /// Ids of closed deliveries that are remembered so that late events about them are known to be old.
    package var closedRemembered = 50_000
    /// Recorded seconds in one real second: what the simulator flies at, for expected times.
    package var speedFactor = 1.0
    /// How long a delivery waits, in ms, before it says why.
    package var explainAfterMs: Int64 = 2_000
    /// The least time for which a delivery keeps the reason that it gives, ms.
    package var explainEveryMs: Int64 = 60_000
    /// Deliveries that say so at once.
    package var explainedAtOnce = 50
    /// After this time, in ms, those are asked again who have refused a delivery that nobody else has taken.
    package var refusedForMs: Int64 = 60_000
    /// Drones that have just become free and may take over a delivery, at most.
    package var relieversMax = 32
    /// How often the fleet is written to its history, in ms.
    package var snapshotMs: Int64 = 5_000
    /// A longer time between two checks of the drones, in ms, means that the dispatcher was away.
    package var watchBreakMaxMs: Int64 = 10_000

    package init() {}
}
