/// A bounded conditional write whose coordinator or gateway has not responded (docs/internals/clients.md).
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
    /// The read must be stamped after this millisecond.
    package let settledMs: UInt64
    private let evidence: Evidence

    /// What tells the write's cell from those of others.
    private enum Evidence {
        case announcement(Announced)
        /// Every version of the write has the name, and is not before the time.
        case name(UInt64, notBefore: HybridTime)
    }

    private struct Announced {
        let change: RegisterChange
        let coordinator: NodeID
        let sentAt: HybridTime
        /// Whether every version of the write is later than `sentAt`. A ballot that was promised in advance is not.
        let followsStamp: Bool
    }

    /// Nil for anything but a conditional write.
    /// - Parameter sentAt: the stamp of the request's frame.
    package init?(_ message: Message, to coordinator: NodeID, sentAt: HybridTime) {
        guard let request = message.keyWrite, request.change.isConditional else { return nil }
        key = request.key
        settledMs = sentAt.milliseconds + (RetryMutation.changeSettledBeforeBound.isOn ? 0 : FrameHeader.versionBoundMs)
        if case .namedWrite(let named) = message {
            evidence = .name(named.name, notBefore: sentAt)
            return
        }
        let followsStamp = Self.needsFreshBallot(request.change, of: key)
        evidence = .announcement(
            Announced(change: request.change, coordinator: coordinator, sentAt: sentAt, followsStamp: followsStamp))
    }

    /// The named writes of a call whose first attempt was confined to `window`.
    package init(named name: UInt64, of key: Key, within window: WriteWindow) {
        (self.key, settledMs, evidence) = (key, window.settledMs, .name(name, notBefore: window.start.next))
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

    /// Judges the result of the read.
    /// - Parameter mayBeForgotten: whether nodes may have collected a tombstone that followed the write.
    package func verdict(_ cell: Cell?, announced: [Ballot] = [], mayBeForgotten: Bool = false) -> Verdict {
        // A read that has committed nothing proves nothing: the coordinator's own copy may still surface.
        guard let cell else { return RetryMutation.emptyKeyUnfenced.isOn ? .missing : .unknown }
        let isOwn: (Ballot) -> Bool =
            switch evidence {
            case .announcement: announced.contains
            case .name(let name, _): { $0.node.rawValue == name }
            }
        if isOwn(cell.version) || RetryMutation.equalChangeCountsAsOwn.isOn && mayHaveWritten(cell) {
            return .done(WriteAnswer(applied: true, version: cell.version, expiryMs: cell.expiryMs, current: nil))
        }
        if let base = cell.base, isOwn(base) {
            return .done(WriteAnswer(applied: true, version: nil, expiryMs: nil, current: nil))
        }
        guard !mayBeForgotten || RetryMutation.forgottenWriteCountsAsMissing.isOn else { return .unknown }
        if precedesWrite(cell.version) || holdsSameLease(cell) { return .missing }
        // Another client may have sent an equal change to the same node, as with two increments.
        guard !mayHaveWritten(cell) || RetryMutation.equalChangeCountsAsOther.isOn else { return .unknown }
        guard let base = cell.base else { return RetryMutation.overwriteProvesMissing.isOn ? .missing : .unknown }
        // No write fits between a conditional change and its base.
        return precedesWrite(base) || RetryMutation.twoChangesProveMissing.isOn ? .missing : .unknown
    }

    /// Whether a version is certainly older than those of the write.
    private func precedesWrite(_ version: Ballot) -> Bool {
        switch evidence {
        case .name(_, let notBefore): return version.time < notBefore
        case .announcement(let write):
            switch write.change {
            case .put(_, _, .version(let expected)), .delete(.version(let expected)): return version <= expected
            default: return version == .zero || write.followsStamp && version.time <= write.sentAt
            }
        }
    }

    /// Whether the lease that the write releases or renews is still held. A second renewal does no harm.
    private func holdsSameLease(_ cell: Cell) -> Bool {
        guard case .announcement(let write) = evidence else { return false }
        return switch (write.change, cell.content) {
        case (.release(let token), .value(let bytes)), (.renew(let token, _), .value(let bytes)):
            (try? Lease(bytes))?.token == token
        default: false
        }
    }

    /// An announcement can be lost, so a missing one proves nothing.
    private func mayHaveWritten(_ cell: Cell) -> Bool {
        guard case .announcement(let write) = evidence, cell.version.node == write.coordinator,
            cell.version.time.milliseconds <= write.sentAt.milliseconds + FrameHeader.versionBoundMs
        else { return false }
        // A tombstone may be the write's expired value.
        guard case .put(let value, _, _) = write.change, case .value(let found) = cell.content else { return true }
        return value == found
    }
}

extension Message {
    /// Tells a client the version of its write in advance. Its frame has the request's id, but not the answer flag.
    package static func announcement(of version: Ballot) -> Message {
        .writeAnswer(WriteAnswer(applied: false, version: version, expiryMs: nil, current: nil))
    }
}
