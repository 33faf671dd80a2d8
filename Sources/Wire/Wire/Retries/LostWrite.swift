/// A plain overwrite whose node went away before it had answered. What became of it can mostly be found out from what the key
/// holds afterwards, so that who wrote it need not hear that nobody knows.
///
/// It relies on two rules of the nodes: a write that asks nothing of what is there gets a version later than its request's stamp,
/// and a serial read settles what is under way, so that nothing older can appear after it.
package struct LostWrite: Sendable {
    /// What a key says of the write.
    package enum Verdict: Equatable {
        /// It was done, or the key is as if it had been.
        case done(WriteAnswer)
        /// It was not done, and never will be unless it is asked for again, of what the key holds now.
        case missing(RegisterChange)
        /// Somebody else has written at the same time: it may have been done before that or not at all.
        case unknown
    }

    /// The key.
    package let key: Key
    private let change: RegisterChange
    private let sentAt: HybridTime
    private let begunBy: HybridTime
    private let driftMaxMs: UInt64
    private let scale: ExpiryScale

    /// Nil for anything but a plain overwrite by a majority, the usual way to write.
    /// - Parameters:
    ///   - sentAt: the client's time right before it was sent.
    ///   - begunBy: a time at which its caller had asked for it, if `sentAt` is only a lower bound.
    ///   - driftMaxMs: how far any two clocks may be apart, in milliseconds.
    ///   - scale: how the expiries of the cells were converted.
    package init?(
        _ message: Message, sentAt: HybridTime, begunBy: HybridTime? = nil, driftMaxMs: UInt64,
        scale: ExpiryScale? = nil
    ) {
        guard let request = Self.overwrite(in: message) else { return nil }
        key = request.key
        change = request.change
        self.sentAt = sentAt
        self.begunBy = RetryMutation.earlierOverwriteCountsAsLater.isOn ? sentAt : begunBy ?? sentAt
        self.driftMaxMs = driftMaxMs
        self.scale = scale ?? ExpiryScale()
    }

    /// The request in a message, if it is a plain overwrite by a majority.
    package static func overwrite(in message: Message) -> WriteRequest? {
        guard case .writeRequest(let request) = message, request.consistency == .quorum, !request.change.isConditional
        else { return nil }
        return request
    }

    /// What a serial read says that began when the node could give the write no further version.
    /// - Parameter mayBeForgotten: whether nodes may have collected a tombstone that followed the write.
    package func verdict(_ cell: Cell?, mayBeForgotten: Bool = false) -> Verdict {
        let verdict = verdict(ofRemembered: cell)
        guard mayBeForgotten, case .missing = verdict else { return verdict }
        return .unknown
    }

    private func verdict(ofRemembered cell: Cell?) -> Verdict {
        guard let cell else { return again(.absent) }
        guard cell.version.time > sentAt else { return again(over: cell) }
        if isOurs(cell) {
            return .done(WriteAnswer(applied: true, version: cell.version, expiryMs: cell.expiryMs, current: nil))
        }
        // A conditional change follows its base directly: no write fits between them. If the base is older, this one was not done.
        if let base = cell.base { return base.time > sentAt ? .unknown : again(over: cell) }
        // Who began later by any clock has overwritten it, whether it was there or not.
        return cell.version.time.milliseconds > begunBy.milliseconds + driftMaxMs ? .done(Self.overwritten) : .unknown
    }

    /// What the answer to the write under ``Verdict/missing(_:)`` says: one that was refused since somebody else has overwritten
    /// the key meanwhile stands before that. After a conditional change it is still missing.
    package func verdict(_ answer: WriteAnswer, after found: Cell?) -> Verdict {
        if answer.applied { return .done(answer) }
        guard let current = answer.current, current.version > found?.version ?? .zero else { return .unknown }
        return current.base == nil ? .done(Self.overwritten) : again(over: current)
    }

    /// What a write gets whose value was there for no time at all.
    private static let overwritten = WriteAnswer(applied: true, version: nil, expiryMs: nil, current: nil)

    private func again(over cell: Cell) -> Verdict {
        if case .value = cell.content { again(.version(cell.version)) } else { again(.absent) }
    }

    private func again(_ condition: Condition) -> Verdict {
        switch change {
        case .put(let value, let ttlMs, _): .missing(.put(value: value, ttlMs: ttlMs, condition: condition))
        default: condition == .absent ? .done(Self.overwritten) : .missing(.delete(condition: condition))
        }
    }

    /// Whether a cell later than the write is its work, or equal to it.
    private func isOurs(_ cell: Cell) -> Bool {
        switch (change, cell.content) {
        case (.put(let value, let ttlMs, _), .value(let found)):
            return value == found
                && scale.isLifetime(ttlMs, of: cell.version, endingAtMs: cell.expiryMs, driftMaxMs: driftMaxMs)
        case (.delete, .tombstone): return true
        default: return false
        }
    }
}
