import Wire

/// Client writes pass the `WritePacer` when they have their turn on their key, so waiting keeps the order of a key's
/// operations.
extension RegisterCoordinator {
    /// Whether a write may run now. Otherwise it has been paused or refused.
    mutating func admit(_ operation: Operation, _ change: RegisterChange, _ context: inout NodeContext) -> Bool {
        // Only a write that has proposed nothing can be refused with a certain outcome.
        guard case .client = operation.requester, operation.versions.isEmpty else { return true }
        var bytes = Self.writeOverheadBytes + operation.key.bytes.count
        if case .put(let value, _, _) = change { bytes += value.count }
        let refuseAtMs = operation.startedMs + context.limits.pacingWaitMsMax
        switch pacer.admit(
            operation.id, bytes: bytes, refuseAtMs: refuseAtMs, context.store.writePressure, nowMs: context.nowMs)
        {
        case .start: return true
        case .wait:
            operation.phase = .pausing(untilMs: .max, .restart)
            // It could pass its bound while it waits, and would then have to wait a second time.
            if operation.versionBound != nil { refusePastBound(operation, &context) }
        case .refuse(let cause): refuse(operation, cause, &context)
        }
        return false
    }

    /// Starts or refuses the writes whose wait is over, and logs when pacing begins and ends.
    mutating func resumePaced(_ context: inout NodeContext) {
        while let (id, admission) = pacer.next(context.store.writePressure, nowMs: context.nowMs) {
            guard let operation = operations[id] else {
                pacer.finish(id, nowMs: context.nowMs)
                continue
            }
            if case .refuse(let cause) = admission {
                refuse(operation, cause, &context)
            } else {
                run(operation, &context)
            }
        }
        guard pacer.alarmCause != loggedPacingCause else { return }
        loggedPacingCause = pacer.alarmCause
        if let cause = pacer.alarmCause {
            context.note(.warning, "\(context.identity.name) slows its writers: \(cause.text)")
        } else {
            context.note(.info, "\(context.identity.name) no longer slows its writers")
        }
    }

    private mutating func refuse(_ operation: Operation, _ cause: PacingCause, _ context: inout NodeContext) {
        context.counters[.overloaded] += 1
        let detail = "\(context.identity.name) did not start the write: \(cause.text); try again after a pause"
        finish(operation, .failed(.overloaded, detail), &context)
    }

    // What the journal stores beside a key and its value, about.
    private static let writeOverheadBytes = 96
}
