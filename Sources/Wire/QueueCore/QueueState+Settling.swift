package import Wire

extension QueueState {
    mutating func apply(
        _ command: QueueCommand, _ policy: QueuePolicy, records: QueueRecords, nowMs: UInt64
    ) -> QueueCommandResult {
        switch command {
        case .settle(let verdict, let deliveries):
            let copies = copiesNeeded(to: verdict, deliveries, policy, nowMs: nowMs)
            guard copies.isEmpty || QueueMutation.queueNackPrecedesCopy.isOn else {
                return QueueCommandResult(copies: copies)
            }
            var result = settle(deliveries, as: verdict, policy, records: records, nowMs: nowMs)
            result.copies = copies
            return result
        case .settleCopied(let verdict, let deliveries, let copies):
            for copy in copies { markCopied(copy) }
            var result = settle(deliveries, as: verdict, policy, records: records, nowMs: nowMs)
            result.stale = Set(result.stale + copies.filter(\.isIncomplete).compactMap(\.place)).sorted()
            return result
        case .markCopied(let copies):
            for copy in copies { markCopied(copy) }
            return QueueCommandResult()
        case .shelve(let shelving): return QueueCommandResult(stale: apply(shelving, policy) ? [] : [0])
        case .purge(let end):
            purge(before: end)
            return QueueCommandResult()
        }
    }

    /// The copies without which the delays of a nack could outlast their records.
    private func copiesNeeded(
        to verdict: QueueVerdict, _ deliveries: [QueueDelivery], _ policy: QueuePolicy, nowMs: UInt64
    ) -> [QueueCopy] {
        guard case .nack(let delayMs, _) = verdict else { return [] }
        return deliveries.enumerated().compactMap { place, delivery in
            guard tokenToAcknowledge(delivery.offset) == delivery.token else { return nil }
            var entry = window[firstEntry(endingAfter: delivery.offset)]
            guard entry.attempt < policy.attemptsMax else { return nil }
            entry.dueMs = nowMs + (delayMs ?? policy.delayMs(afterAttempt: entry.attempt))
            var copy = policy.copy(of: entry, delayedBy: entry, nowMs: nowMs)
            copy?.place = place
            return copy
        }
    }

    /// Applies a verdict to each delivery whose token is still the message's. A deadline that has passed does not matter until
    /// another worker has received the message.
    private mutating func settle(
        _ deliveries: [QueueDelivery], as requested: QueueVerdict, _ policy: QueuePolicy, records: QueueRecords,
        nowMs: UInt64
    ) -> QueueCommandResult {
        var verdict = requested
        if case .changeVisibility(let ms) = requested {
            verdict = ms == 0 ? .nack(delayMs: 0, reason: nil) : .extend(ackWaitMs: ms)
        }
        let takesEarlierReceipts = policy.acceptsEarlierReceipts && (verdict == .ack || verdict != requested)
        var result = QueueCommandResult()
        for (place, delivery) in deliveries.enumerated() {
            let index = firstEntry(endingAfter: delivery.offset)
            guard index < window.count, window[index].offset <= delivery.offset, window[index].count > 0 else {
                let isRepeatedAck =
                    verdict == .ack && delivery.offset < next
                    && (QueueMutation.queueShelfLooksSettled.isOn || !records.shelves.holds(delivery.offset, in: self))
                if !isRepeatedAck { result.stale.append(place) }
                continue
            }
            var entry = window[index]
            let isCurrent =
                !QueueToken.isRevoked(entry.token)
                && (entry.token == delivery.token || QueueMutation.queueTokenUnchecked.isOn)
            guard
                isCurrent
                    || takesEarlierReceipts && (verdict == .ack || entry.attempt > 0)
                        && isOfPresentLog(delivery.token, policy, nowMs: nowMs),
                Self.permits(verdict, in: entry.phase)
            else {
                result.stale.append(place)
                continue
            }
            if let letter = apply(verdict, to: &entry, policy, firstOffset: records.firstOffset, nowMs: nowMs) {
                result.letters.append(letter)
            }
            if case .extend = verdict, entry.dueMs <= nowMs { result.stale.append(place) }
            if case .nack(_, .some) = verdict, entry.phase == .delayed, entry.dueMs >= nowMs + QueuePolicy.reasonAfterMs
            {
                result.reasons.append(.reason(offset: entry.offset, dueMs: entry.dueMs))
            }
            window[index] = entry
            if QueueMutation.queueAckIsCumulative.isOn, verdict == .ack {
                for earlier in 0..<index { window[earlier].count = 0 }
            }
        }
        window.removeAll { $0.count == 0 }
        return result
    }

    /// The token of the only receipt that can acknowledge a message; nil if it is settled, dying or not delivered.
    package func tokenToAcknowledge(_ offset: Offset) -> UInt64? {
        let index = firstEntry(endingAfter: offset)
        guard index < window.count, window[index].offset == offset, !QueueToken.isRevoked(window[index].token),
            Self.permits(.ack, in: window[index].phase)
        else { return nil }
        return window[index].token
    }

    /// Settles a message that has a `tokenToAcknowledge`.
    package mutating func acknowledge(_ offset: Offset) { window.remove(at: firstEntry(endingAfter: offset)) }

    /// Releases every message that was leased under one of the tokens, with or without the mark of a crash.
    mutating func release(tokens: [UInt64]) {
        guard !tokens.isEmpty else { return }
        let tokens = Set(tokens.map(QueueToken.crashed))
        for index in window.indices
        where window[index].phase == .leased && tokens.contains(QueueToken.crashed(window[index].token)) {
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
        case .changeVisibility: false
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
        case .extend(let ackWaitMs):
            let endMs = QueueMutation.queueExtendsForEver.isOn ? .max : policy.runEndMs(of: entry.token, nowMs: nowMs)
            entry.dueMs = min(nowMs + ackWaitMs, endMs)
        case .reject(let reason): return condemn(&entry, reason: reason, policy, nowMs: nowMs)
        case .release: Self.release(&entry)
        case .changeVisibility: preconditionFailure("a change of visibility is applied as a nack or an extension")
        // The record was copied after that letter was planned, so the next takeover finds it.
        case .recordGone(let copyExpiryMs) where copyExpiryMs != entry.copyExpiryMs: break
        case .letterPublished, .recordGone:
            let isLost = entry.offset < firstOffset || policy.countsGapsAsLost
            if verdict == .letterPublished { dead += 1 } else if isLost { lost += 1 }
            setReason(nil, at: entry.offset)
            entry.count = 0
        }
        return nil
    }

    private static func release(_ entry: inout Entry) {
        (entry.phase, entry.token, entry.dueMs) = (.delayed, QueueToken.revoked(entry.token), 0)
        entry.attempt -= 1
    }
}
