import Wire

/// Puts of consistency `any` that no replica has taken: durable hints stand for their copies (the sloppy quorum of Dynamo).
extension RegisterCoordinator {
    /// A put that is content with any durable trace of it, and that no replica has taken: hints for all of them are one.
    mutating func keepAsHints(_ operation: Operation, _ context: inout NodeContext) {
        guard case .write(let change, _) = operation.goal else { return }
        var ballot = operation.ballot
        var kept = operation.proposal
        if kept == nil || operation.seen > ballot {
            // A replica has promised more: under a ballot above that, the last one wins.
            context.witness(operation.seen.time)
            operation.versions = []
            guard let fresh = context.freshBallot() else { return ballotsHeld(operation, &context) }
            guard
                case .write(let cell) = change.evaluate(
                    current: nil, ballot: fresh, stampMs: operation.stampMs, context.steps)
            else {
                return finish(operation, .failed(.internalError, "an overwrite has no condition to refuse"), &context)
            }
            ballot = fresh
            kept = cell
        }
        guard let cell = kept else { return }
        operation.ballot = ballot
        operation.proposal = cell
        operation.versions = [cell.version]
        operation.phase = .hinting
        let accept = Accept(key: operation.key, ballot: ballot, cell: cell, next: nil)
        context.post(.keepHints(operation.id, operation.replicas, accept))
    }

    /// The hints of a put are durable, or could not be kept.
    mutating func hinted(_ id: OperationID, isKept: Bool, _ context: inout NodeContext) {
        guard let operation = operations[id], case .hinting = operation.phase, let cell = operation.proposal else {
            return
        }
        guard isKept else {
            return finishUnknown(
                operation, "no replica has taken it, and \(context.identity.name) keeps no more hints", &context)
        }
        finish(
            operation,
            .written(WriteAnswer(applied: true, version: cell.version, expiryMs: cell.expiryMs, current: nil)), &context
        )
    }
}
