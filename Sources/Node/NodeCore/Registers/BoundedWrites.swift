import Wire

/// A bounded write gets no version later than its bound. A client that loses its coordinator can therefore settle the write with one
/// serial read after the bound, instead of waiting until the coordinator must have stopped.
extension RegisterCoordinator {
    /// Whether a version at this time would break the operation's bound.
    @inline(__always)
    func exceedsBound(_ time: HybridTime, of operation: Operation) -> Bool {
        operation.versionBound.map { time > $0 } == true && !Mutation.versionBoundIgnored.isOn
    }

    /// Refuses a write that has passed its bound and proposed nothing.
    mutating func refusePastBound(_ operation: Operation, _ context: inout NodeContext) {
        finish(operation, Self.boundPassed, &context)
    }

    /// Refuses a write that has passed its bound under a promised ballot.
    ///
    /// A minority may still hold one of its earlier proposals, and the client will write the value again. Committing the present state under
    /// the promised ballot first keeps that proposal from ever being chosen. An empty register is committed as a tombstone.
    mutating func refusePastBound(_ operation: Operation, over newest: Cell?, _ context: inout NodeContext) {
        guard !operation.versions.isEmpty, !Mutation.boundRefusedWithoutCommit.isOn else {
            return refusePastBound(operation, &context)
        }
        let present = newest ?? Cell(version: operation.ballot, base: .zero, content: .tombstone, expiryMs: nil)
        propose(operation, present, ballot: operation.ballot, .then(Self.boundPassed), &context)
    }

    private static var boundPassed: OperationResult {
        .failed(.boundPassed, "the write was delayed beyond the bound of its version: send it again without one")
    }
}
