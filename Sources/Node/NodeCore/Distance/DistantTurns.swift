import Wire

/// Gives a distant client turns at a key that nearer clients keep changing (docs/internals/distances.md).
///
/// A compare-and-set never wins against clients that write more than once per round trip of its own client. This is about fairness
/// only: every write still compares its version. Times are in milliseconds.
struct DistantTurns {
    private struct Contender: Hashable {
        let key: Key
        let channel: ChannelID
    }

    /// The other clients' compare-and-sets wait until `channel` has tried `version`, or until `endMs`.
    private struct Turn {
        let channel: ChannelID
        let version: Ballot
        let startMs: UInt64
        let endMs: UInt64
        var waiting: [OperationID] = []

        /// The other clients keep two thirds of the time.
        var nextStartMs: UInt64 { endMs + 2 * (endMs - startMs) }
    }

    /// A quicker client competes by itself, and a slower one would hold the others up for too long.
    private static let retryMs: ClosedRange<UInt64> = 20...250
    /// Nothing is of use for longer than the longest turn and the pause after it.
    private static let lifeMs = 6 * retryMs.upperBound
    /// A table that is full of entries in use takes no further one.
    private static let entriesMax = 1_024

    private var refusals: [Contender: (version: Ballot, atMs: UInt64)] = [:]
    private var turns: [Key: Turn] = [:]
    private var sweptMs: UInt64 = 0

    var isEmpty: Bool { turns.isEmpty }

    /// Returns until when a compare-and-set waits; nil if it runs now.
    mutating func holdBack(_ id: OperationID, of channel: ChannelID, on key: Key, nowMs: UInt64) -> UInt64? {
        guard let turn = turns[key], turn.channel != channel, nowMs < turn.endMs else { return nil }
        turns[key]?.waiting.append(id)
        return turn.endMs
    }

    /// Ends the turn that a compare-and-set has used, and returns the operations to wake.
    mutating func endTurn(of channel: ChannelID, on key: Key, expecting version: Ballot, nowMs: UInt64) -> [OperationID]
    {
        guard let turn = turns[key], turn.channel == channel, version >= turn.version, nowMs < turn.endMs else {
            return []
        }
        turns[key] = Turn(channel: channel, version: version, startMs: turn.startMs, endMs: nowMs)
        return turn.waiting
    }

    mutating func forgetRefusal(of channel: ChannelID, on key: Key) {
        refusals[Contender(key: key, channel: channel)] = nil
    }

    /// Returns whether a turn begins. It does when a client's retry is refused again, and lasts twice as long as that retry took.
    mutating func recordRefusal(
        of channel: ChannelID, on key: Key, expected: Ballot, found: Ballot, arrivedMs: UInt64, nowMs: UInt64
    ) -> Bool {
        let contender = Contender(key: key, channel: channel)
        guard refusals.count < Self.entriesMax || refusals[contender] != nil,
            let earlier = refusals.updateValue((found, nowMs), forKey: contender), expected >= earlier.version,
            case let delayMs = arrivedMs - min(arrivedMs, earlier.atMs), Self.retryMs.contains(delayMs),
            turns[key].map({ nowMs >= $0.nextStartMs }) ?? (turns.count < Self.entriesMax)
        else { return false }
        let lengthMs = Mutation.distantTurnNeverEnds.isOn ? Self.lifeMs : 2 * delayMs
        turns[key] = Turn(channel: channel, version: found, startMs: nowMs, endMs: nowMs + lengthMs)
        return true
    }

    mutating func dropUnused(nowMs: UInt64) {
        guard !refusals.isEmpty || !turns.isEmpty, nowMs >= sweptMs + Self.retryMs.upperBound else { return }
        sweptMs = nowMs
        refusals = refusals.filter { nowMs < $0.value.atMs + Self.lifeMs }
        turns = turns.filter { nowMs < $0.value.nextStartMs }
    }
}

extension RegisterCoordinator {
    /// Suspends a client's compare-and-set during another client's turn. It waits for at most one turn.
    mutating func waitForDistantTurn(_ operation: Operation, _ context: inout NodeContext) -> Bool {
        guard case .client(let channel, _) = operation.requester, operation.expectedVersion != nil,
            !operation.hasWaitedForTurn,
            let untilMs = distantTurns.holdBack(operation.id, of: channel, on: operation.key, nowMs: context.nowMs)
        else { return false }
        suspend(operation, untilMs: untilMs, &context)
        operation.hasWaitedForTurn = true
        return true
    }

    mutating func updateDistantTurns(after operation: Operation, _ answer: WriteAnswer, _ context: inout NodeContext) {
        guard case .client(let channel, _) = operation.requester, let expected = operation.expectedVersion,
            !Mutation.distantClientStarves.isOn
        else { return }
        let (key, nowMs) = (operation.key, context.nowMs)
        for id in distantTurns.endTurn(of: channel, on: key, expecting: expected, nowMs: nowMs) {
            context.post(.wake(id))
        }
        guard !answer.applied, let found = answer.current?.version else {
            return distantTurns.forgetRefusal(of: channel, on: key)
        }
        let begins = distantTurns.recordRefusal(
            of: channel, on: key, expected: expected, found: found, arrivedMs: operation.startedMs, nowMs: nowMs)
        if begins { context.counters[.distantTurns] += 1 }
    }
}
