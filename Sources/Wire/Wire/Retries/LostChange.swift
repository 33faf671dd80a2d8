/// A bounded conditional write whose coordinator has not responded (docs/internals/clients.md).
///
/// A bounded serial read that is stamped after the bound commits the key's state above every version of the write. The coordinator
/// can then no longer apply it, and the cell tells whether it has.
package struct LostChange: Sendable {
    /// What the key's cell proves.
    package enum Verdict: Equatable {
        case done(WriteAnswer)
        /// The write has not taken effect and never will, so it may be sent again.
        case missing
        case unknown
    }

    /// The key.
    package let key: Key
    private let change: RegisterChange
    private let coordinator: NodeID
    private let sentAt: HybridTime
    /// Whether every version of the write is later than `sentAt`. A ballot that was promised in advance is not.
    private let followsStamp: Bool

    /// Nil for anything but a conditional write.
    /// - Parameters:
    ///   - features: those of the connection to the coordinator.
    ///   - sentAt: the stamp of the request's frame.
    package init?(_ message: Message, to coordinator: NodeID, features: ProtocolFeatures, sentAt: HybridTime) {
        guard case .writeRequest(let request) = message, request.change.isConditional else { return nil }
        (key, change) = (request.key, request.change)
        (self.coordinator, self.sentAt) = (coordinator, sentAt)
        followsStamp = features.contains(.sixthRelease) && Self.needsFreshBallot(request.change, of: request.key)
    }

    /// Whether the coordinator of a bounded change tells its client each version before it proposes it. The values of system keys
    /// name their writers instead.
    package static func isAnnounced(_ change: RegisterChange, of key: Key) -> Bool {
        change.isConditional && !key.isSystem
    }

    /// Whether a bounded change must get a version after its stamp. A creation names no version to compare later cells with.
    package static func needsFreshBallot(_ change: RegisterChange, of key: Key) -> Bool {
        if case .put(_, _, .absent) = change { !key.isSystem } else { false }
    }

    /// The read must be stamped after this millisecond.
    package var settledMs: UInt64 { RetryMutation.changeSettledBeforeBound.isOn ? sentAt.milliseconds : boundMs }

    private var boundMs: UInt64 { sentAt.milliseconds + FrameHeader.versionBoundMs }

    /// Judges the result of the read. An announcement can be lost, so a missing one proves nothing.
    package func verdict(_ cell: Cell?, announced: [Ballot]) -> Verdict {
        // An earlier release commits nothing for an empty key, so the coordinator's own copy may still surface.
        guard let cell else { return RetryMutation.emptyKeyUnfenced.isOn ? .missing : .unknown }
        if announced.contains(cell.version) || RetryMutation.equalChangeCountsAsOwn.isOn && mayHaveWritten(cell) {
            return .done(WriteAnswer(applied: true, version: cell.version, expiryMs: cell.expiryMs, current: nil))
        }
        if let base = cell.base, announced.contains(base) {
            return .done(WriteAnswer(applied: true, version: nil, expiryMs: nil, current: nil))
        }
        if precedesWrite(cell.version) || holdsSameLease(cell) { return .missing }
        // Another client may have sent an equal change to the same node, as with two increments.
        guard !mayHaveWritten(cell) || RetryMutation.equalChangeCountsAsOther.isOn else { return .unknown }
        // No write fits between a conditional change and its base.
        return cell.base.map(precedesWrite) == true ? .missing : .unknown
    }

    /// Whether a version is certainly older than those of the write.
    private func precedesWrite(_ version: Ballot) -> Bool {
        switch change {
        case .put(_, _, .version(let expected)), .delete(.version(let expected)): version <= expected
        default: version == .zero || followsStamp && version.time <= sentAt
        }
    }

    /// Whether the lease that the write releases or renews is still held. A second renewal does no harm.
    private func holdsSameLease(_ cell: Cell) -> Bool {
        switch (change, cell.content) {
        case (.release(let token), .value(let bytes)), (.renew(let token, _), .value(let bytes)):
            (try? Lease(bytes))?.token == token
        default: false
        }
    }

    private func mayHaveWritten(_ cell: Cell) -> Bool {
        guard cell.version.node == coordinator, cell.version.time.milliseconds <= boundMs else { return false }
        // A tombstone may be the write's expired value.
        guard case .put(let value, _, _) = change, case .value(let found) = cell.content else { return true }
        return value == found
    }
}

extension Message {
    /// Tells a client the version of its write in advance. Its frame has the request's id, but not the answer flag.
    package static func announcement(of version: Ballot) -> Message {
        .writeAnswer(WriteAnswer(applied: false, version: version, expiryMs: nil, current: nil))
    }
}
