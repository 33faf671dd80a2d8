package import Wire

extension QueueState {
    /// Applies a verdict to each delivery whose token is still the message's. A deadline that has passed does not matter until
    /// another worker has received the message.
    mutating func apply(
        _ command: QueueCommand, _ policy: QueuePolicy, firstOffset: Offset, nowMs: UInt64
    ) -> QueueCommandResult {
        var result = QueueCommandResult()
        for (place, delivery) in command.deliveries.enumerated() {
            let index = firstEntry(endingAfter: delivery.offset)
            guard index < window.count, window[index].offset <= delivery.offset, window[index].count > 0 else {
                let isRepeatedAck = command.verdict == .ack && delivery.offset < next
                if !isRepeatedAck { result.stale.append(place) }
                continue
            }
            var entry = window[index]
            guard entry.token != 0, entry.token == delivery.token || QueueMutation.queueTokenUnchecked.isOn,
                Self.permits(command.verdict, in: entry.phase)
            else {
                result.stale.append(place)
                continue
            }
            if let letter = apply(command.verdict, to: &entry, policy, firstOffset: firstOffset, nowMs: nowMs) {
                result.letters.append(letter)
            }
            window[index] = entry
            if QueueMutation.queueAckIsCumulative.isOn, command.verdict == .ack {
                for earlier in 0..<index { window[earlier].count = 0 }
            }
        }
        window.removeAll { $0.count == 0 }
        return result
    }

    /// The token of the only receipt that can acknowledge a message; nil if it is settled, dying or not delivered.
    package func tokenToAcknowledge(_ offset: Offset) -> UInt64? {
        let index = firstEntry(endingAfter: offset)
        guard index < window.count, window[index].offset == offset, window[index].token != 0,
            Self.permits(.ack, in: window[index].phase)
        else { return nil }
        return window[index].token
    }

    /// Settles a message that has a `tokenToAcknowledge`.
    package mutating func acknowledge(_ offset: Offset) { window.remove(at: firstEntry(endingAfter: offset)) }

    /// Releases every message that was leased under one of the tokens.
    mutating func release(tokens: [UInt64]) {
        guard !tokens.isEmpty else { return }
        let tokens = Set(tokens)
        for index in window.indices where window[index].phase == .leased && tokens.contains(window[index].token) {
            Self.release(&window[index])
        }
    }

    /// A dying message cannot be acknowledged, because its letter may be published already. Nack and reject can be repeated.
    private static func permits(_ verdict: QueueVerdict, in phase: Phase) -> Bool {
        switch verdict {
        case .ack: phase != .dying
        case .nack, .reject: true
        case .extend, .release: phase == .leased
        case .letterPublished, .recordGone: phase == .dying
        }
    }

    private mutating func apply(
        _ verdict: QueueVerdict, to entry: inout Entry, _ policy: QueuePolicy, firstOffset: Offset, nowMs: UInt64
    ) -> QueueLetter? {
        switch verdict {
        case .ack: entry.count = 0
        case .nack(_, let reason) where entry.phase == .dying || entry.attempt >= policy.attemptsMax:
            return condemn(&entry, reason: reason ?? "the last attempt was nacked", policy, nowMs: nowMs)
        case .nack(let delayMs, _):
            let delayMs = delayMs ?? policy.delayMs(afterAttempt: entry.attempt)
            entry.phase = .delayed
            // Without a delay the message is ready also for a client whose clock is behind.
            entry.dueMs = delayMs == 0 ? 0 : nowMs + delayMs
        case .extend(let ackWaitMs): entry.dueMs = nowMs + ackWaitMs
        case .reject(let reason): return condemn(&entry, reason: reason, policy, nowMs: nowMs)
        case .release: Self.release(&entry)
        case .letterPublished, .recordGone:
            if verdict == .letterPublished { dead += 1 } else if entry.offset < firstOffset { lost += 1 }
            setReason(nil, at: entry.offset)
            entry.count = 0
        }
        return nil
    }

    private static func release(_ entry: inout Entry) {
        entry = Entry(offset: entry.offset, keyHash: entry.keyHash, attempt: entry.attempt - 1, phase: .delayed)
    }
}
