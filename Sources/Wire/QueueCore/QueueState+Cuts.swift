package import Wire

/// A queue follows the unclean elections of its topic (docs/internals/queues.md).
extension QueueState {
    /// How far the clocks of two clients may differ, in milliseconds.
    static let clockMarginMs: UInt64 = 2_000

    /// Moves back to where the log was cut since the state last followed it. New records have the offsets from there on.
    package mutating func follow(_ cuts: LogCuts, nowMs: UInt64) {
        guard cuts.epoch > cutEpoch, let end = cuts.end(since: cutEpoch), !RecoveryMutation.queueIgnoresCut.isOn else {
            return
        }
        let lostBefore = lost
        if end < next {
            for index in shelves.indices { shelves[index].cutEnd = min(shelves[index].cutEnd ?? end, end) }
            truncate(to: end)
            rewoundMs = nowMs
        }
        if RecoveryMutation.cutLossUncounted.isOn { lost = lostBefore }
        cutEpoch = cuts.epoch
    }

    /// Declares that the position was taken from a log with these cuts: by a creation, a seek or a restore.
    package mutating func adopt(_ cuts: LogCuts) { cutEpoch = cuts.epoch }

    /// The queue needs no record that the log has before this offset, whether or not the state has followed the cuts. Version 0.4.0
    /// wrote copies that expire, so those of a topic with a retention free nothing.
    package func unneededEnd(in topic: TopicConfiguration, after cuts: LogCuts) -> Offset {
        let end = topic.keepsEverything ? copiedEnd : settledEnd
        return RecoveryMutation.primaryFreesByOldPosition.isOn ? end : min(end, cuts.end(since: cutEpoch) ?? .max)
    }

    /// Whether the token of an earlier delivery is certainly that of the message which has its offset now.
    func isOfPresentLog(_ token: UInt64, _ policy: QueuePolicy, nowMs: UInt64) -> Bool {
        let reusedMs = max(rewoundMs, policy.restoredMs)
        guard let deliveredMs = QueueToken.deliveredMs(token, nowMs: nowMs) else { return false }
        guard reusedMs > 0, !RecoveryMutation.oldReceiptSettlesNewMessage.isOn else { return true }
        // A token has only the low bits of its time, so a very old one can seem to lie ahead.
        return deliveredMs > reusedMs + Self.clockMarginMs && deliveredMs <= nowMs + Self.clockMarginMs
    }
}
