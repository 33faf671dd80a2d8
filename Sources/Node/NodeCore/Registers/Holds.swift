import Wire

/// Holds and releases are rounds of CASPaxos that keep a cell's value and version unless a plan replaces them. Both can be repeated, so
/// one whose accept is in doubt begins again.
extension RegisterCoordinator {
    /// Proposes the newest cell with the intent, under a promised ballot.
    mutating func hold(_ operation: Operation, _ intent: Intent, over newest: Cell?, _ context: inout NodeContext) {
        var cell = newest ?? .neverWritten
        if let release = operation.carriedRelease, !TransactionMutation.holdDropsCarriedRelease.isOn {
            cell = release.applied(to: cell)
        }
        cell.intent = intent
        if TransactionMutation.intentChangesVersion.isOn { cell.version = operation.ballot }
        let held = KeyHeld(accepted: AcceptedCell(ballot: operation.ballot, cell: cell), stampMs: operation.stampMs)
        propose(operation, cell, ballot: operation.ballot, .then(.answers([.held(held)])), &context)
    }

    /// Commits the newest cell even if it has no intent: an overwrite that only a minority has could vanish and bring the intent back.
    mutating func release(
        _ operation: Operation, _ release: ReleaseKey, over newest: Cell?, _ context: inout NodeContext
    ) {
        let isHeld = newest?.intent?.attempt == release.attempt
        guard let newest, isHeld || !TransactionMutation.releaseWithoutCommit.isOn else {
            return finish(operation, .answers([.done]), &context)
        }
        var cell = release.applied(to: newest)
        if TransactionMutation.releaseIgnoresBase.isOn, isHeld { cell = release.planned ?? cell }
        if TransactionMutation.plannedCellWithoutBase.isOn, cell.version != newest.version { cell.base = nil }
        propose(operation, cell, ballot: operation.ballot, .then(.answers([.done])), &context)
    }

    /// Ends a release by cancelling its attempt's hold, if that still waits and has proposed nothing. Returns whether it did.
    mutating func cancelHold(by operation: Operation, _ release: ReleaseKey, _ context: inout NodeContext) -> Bool {
        guard release.planned == nil, waiters.holder(of: release.key)?.intent.attempt != release.attempt,
            let hold = waiters.writers(of: release.key).compactMap({ operations[$0] })
                .first(where: { $0.intent?.attempt == release.attempt && $0.proposal == nil })
        else { return false }
        giveUpWaiting(hold, &context)
        finish(operation, .answers([.done]), &context)
        return true
    }
}

extension Operation {
    /// The intent that a hold places.
    var intent: Intent? { if case .hold(let intent, _) = goal { intent } else { nil } }

    /// The release of the previous transaction that a hold applies first.
    var carriedRelease: ReleaseKey? { if case .hold(_, let release) = goal { release } else { nil } }

    /// The intent on a cell that this change must wait for, because it would build on a value that may have been replaced.
    @inline(__always)
    func obstacle(on cell: Cell?) -> Intent? {
        guard let found = cell?.intent else { return nil }
        guard let intent else {
            return isConditional && !TransactionMutation.comparisonIgnoresIntent.isOn ? found : nil
        }
        if carriedRelease?.attempt == found.attempt { return nil }
        return intent == found || TransactionMutation.intentReplacesIntent.isOn ? nil : found
    }
}
