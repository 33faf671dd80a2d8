import Wire

/// A rule of gossip that builds with `MUTANTS` can break on purpose, to show that the simulator notices it.
package enum GossipMutation: String, BreakableRule {
    /// A member believes a verdict although no suspicion came before it.
    case suddenVerdictBelieved
    /// A suspicion, or its refutation, spreads only as news.
    case suspicionNotRepeated, refutationNotRepeated
}
