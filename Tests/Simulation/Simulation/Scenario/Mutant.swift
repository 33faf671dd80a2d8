package import Claims
package import Membership
package import NodeCore
package import QueueCore
package import Wire

/// A rule that can be broken on purpose, in a node or in the clients' state of queues.
package enum Mutant: CaseIterable, Sendable {
    case node(Mutation)
    case queue(QueueMutation)
    case transaction(TransactionMutation)
    case vote(VoteMutation)
    case timer(TimerMutation)
    case retry(RetryMutation)
    case recovery(RecoveryMutation)
    case claim(ClaimMutation)
    case link(LinkMutation)
    case gossip(GossipMutation)
    case site(SiteMutation)

    package static let allCases: [Mutant] =
        Mutation.allCases.map(node) + QueueMutation.allCases.map(queue) + TransactionMutation.allCases.map(transaction)
        + TimerMutation.allCases.map(timer) + RetryMutation.allCases.map(retry)
        + RecoveryMutation.allCases.map(recovery) + ClaimMutation.allCases.map(claim) + LinkMutation.allCases.map(link)
        + GossipMutation.allCases.map(gossip) + SiteMutation.allCases.map(site)
        + VoteMutation.allCases.map(vote)

    package var name: String {
        switch self {
        case .node(let mutation): mutation.rawValue
        case .queue(let mutation): mutation.rawValue
        case .transaction(let mutation): mutation.rawValue
        case .vote(let mutation): mutation.rawValue
        case .timer(let mutation): mutation.rawValue
        case .retry(let mutation): mutation.rawValue
        case .recovery(let mutation): mutation.rawValue
        case .link(let mutation): mutation.rawValue
        case .gossip(let mutation): mutation.rawValue
        case .site(let mutation): mutation.rawValue
        case .claim(let mutation): mutation.rawValue
        }
    }

    #if MUTANTS
        /// Runs `body` with the rule broken or intact, whatever it is in the calling task.
        package func withRule<Result>(isBroken: Bool, _ body: () -> Result) -> Result {
            BrokenRule.$name.withValue(isBroken ? name : nil, operation: body)
        }

        /// Runs `body` with the rule broken, also in the tasks that it starts.
        package func whileBroken(_ body: () async -> Void) async {
            await BrokenRule.$name.withValue(name, operation: body)
        }
    #endif
}
