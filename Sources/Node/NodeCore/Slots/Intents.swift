import Wire

/// What operations do with the intents of earlier releases. Until `SlotMigration` has ended, a committed plan may replace such a cell.
extension RegisterCoordinator {
    /// Ends a read, unless a client would see a cell that may be replaced.
    mutating func finishRead(_ operation: Operation, _ accepted: AcceptedCell?, _ context: inout NodeContext) {
        guard let found = accepted, found.cell.intent != nil || found.cell.version == .zero, operation.isShown else {
            return finish(operation, .read(accepted), &context)
        }
        switch operation.goal {
        case .read(.one), .read(.local): break
        default: if waitForMigration(operation, at: found.cell, &context) { return }
        }
        finish(operation, .read(found.cell.visible.map { AcceptedCell(ballot: found.ballot, cell: $0) }), &context)
    }

    /// Returns true after suspending an operation that has found an intent too early.
    @inline(__always)
    mutating func waitForMigration(_ operation: Operation, at cell: Cell?, _ context: inout NodeContext) -> Bool {
        guard cell?.intent != nil, !operation.ignoresIntents, !TransactionMutation.intentIgnoredEarly.isOn else {
            return false
        }
        if case .transaction(.migration) = operation.requester { return false }
        operation.failure = (
            .overloaded, "a transaction of the earlier release holds \(operation.key.label): run 'stormo status'"
        )
        suspend(operation, untilMs: context.nowMs + context.limits.transactions.retryPauseMs, &context)
        return true
    }
}

extension NodeContext {
    /// Removes the intents that no client meets, which would keep tombstones for ever. A serial read does so.
    mutating func removeIntents(in page: RegisterPage) {
        for item in page.items
        where areSlotsFinished && item.state.accepted?.cell.intent != nil && hasRoomForBackgroundWork {
            start(.read(.serial), key: item.key, for: .nobody)
        }
    }
}

extension Operation {
    /// Whether its result reaches a client. Repair, transfers and attempts take cells as they are.
    fileprivate var isShown: Bool {
        switch requester {
        case .client, .scan, .watchKey, .keySetRead: true
        default: false
        }
    }
}
