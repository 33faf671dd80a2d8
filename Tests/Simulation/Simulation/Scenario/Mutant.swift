package import NodeCore
package import QueueCore
package import Wire

/// A rule that can be broken on purpose, in a node or in the clients' state of queues.
package enum Mutant: CaseIterable, Sendable {
    case node(Mutation)
    case queue(QueueMutation)
    case transaction(TransactionMutation)
    case timer(TimerMutation)
    case retry(RetryMutation)
    case recovery(RecoveryMutation)

    package static let allCases: [Mutant] =
        Mutation.allCases.map(node) + QueueMutation.allCases.map(queue) + TransactionMutation.allCases.map(transaction)
        + TimerMutation.allCases.map(timer) + RetryMutation.allCases.map(retry)
        + RecoveryMutation.allCases.map(recovery)

    package var name: String {
        switch self {
        case .node(let mutation): mutation.rawValue
        case .queue(let mutation): mutation.rawValue
        case .transaction(let mutation): mutation.rawValue
        case .timer(let mutation): mutation.rawValue
        case .retry(let mutation): mutation.rawValue
        case .recovery(let mutation): mutation.rawValue
        }
    }

    #if MUTANTS
        /// Runs `body` with the rule broken or intact, whatever it is in the calling task.
        package func withRule<Result>(isBroken: Bool, _ body: () -> Result) -> Result {
            switch self {
            case .node(let mutation): Mutation.$broken.withValue(isBroken ? mutation : nil, operation: body)
            case .queue(let mutation): QueueMutation.$broken.withValue(isBroken ? mutation : nil, operation: body)
            case .transaction(let mutation):
                TransactionMutation.$broken.withValue(isBroken ? mutation : nil, operation: body)
            case .retry(let mutation): RetryMutation.$broken.withValue(isBroken ? mutation : nil, operation: body)
            case .recovery(let mutation): RecoveryMutation.$broken.withValue(isBroken ? mutation : nil, operation: body)
            case .timer(let mutation): TimerMutation.$broken.withValue(isBroken ? mutation : nil, operation: body)
            }
        }

        /// Runs `body` with the rule broken, also in the tasks that it starts.
        package func whileBroken(_ body: () async -> Void) async {
            switch self {
            case .node(let mutation): await Mutation.$broken.withValue(mutation, operation: body)
            case .queue(let mutation): await QueueMutation.$broken.withValue(mutation, operation: body)
            case .transaction(let mutation): await TransactionMutation.$broken.withValue(mutation, operation: body)
            case .retry(let mutation): await RetryMutation.$broken.withValue(mutation, operation: body)
            case .recovery(let mutation): await RecoveryMutation.$broken.withValue(mutation, operation: body)
            case .timer(let mutation): await TimerMutation.$broken.withValue(mutation, operation: body)
            }
        }
    #endif
}
