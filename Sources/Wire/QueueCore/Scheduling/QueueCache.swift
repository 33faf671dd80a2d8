import Wire

/// A client's cached state and records of one partition, and the reads that keep them current. All waiters share these reads.
struct QueueCache {
    /// The one read under way. A refresh reads the state and then the log, and so sees everything that was
    /// written before its ticket was issued.
    private enum Read {
        case refresh(ticket: UInt64)
        case records(from: Offset)
        case attachments
        /// Of the state alone, after a signal.
        case state
        /// Any of them that began before a cut of the log. Its response is dropped.
        case outdated
    }

    /// What the last deal says about the next one.
    private enum Supply {
        /// It filled its claims, or something has changed since.
        case unknown
        /// It left a claim unfilled, and expects a message at this time of the cluster, if any.
        case exhausted(untilMs: UInt64?)
    }

    private(set) var register: QueueRegister
    private(set) var records = QueueRecords()
    /// Whether the register was read at least once.
    private(set) var isLoaded = false
    /// The last failure of the register or the log. A successful refresh clears it.
    private(set) var fault: QueueFault?
    /// Waiters with a ticket up to this one can get nothing more from this partition.
    private(set) var drainedTicket: UInt64 = 0
    /// This partition's share of the cache.
    var bytesMax = 0

    private var supply = Supply.unknown
    /// What the last deal lacked, even if later records filled its claims. Otherwise a retry would wait behind the whole backlog.
    private var missing: Offset?
    private var missingCopies: [QueueAttachment] = []
    /// The next new record after a round that is delivering messages.
    private var readAheadFrom: Offset?

    private var read: Read?
    /// The highest version that was signalled since the last read of the state began.
    private var signalled = Ballot.zero
    private var refreshedTicket: UInt64 = 0
    /// The local time at which the last refresh began.
    private var refreshedMs: UInt64 = 0
    /// Whether a cut has made the ends of the log unknown.
    private var needsRefresh = false
    private var resumeMs: UInt64 = 0
    private var backoff = Backoff(pauseMs: QueueTuning.retryPauseMs)

    /// The cuts that the client knows of. The state may name a later one.
    private var cuts: LogCuts
    /// The last cut before the cached records were read.
    private(set) var cutEpoch: LogEpoch

    init(initial state: QueueState, cuts: LogCuts) {
        (register, self.cuts, cutEpoch) = (QueueRegister(initial: state), cuts, cuts.epoch)
    }

    mutating func observe(_ cuts: LogCuts) { self.cuts = cuts }

    /// Drops the cached records if the log was cut since they were read, and returns whether it was.
    mutating func forgetCutLog() -> Bool {
        let epoch = max(cuts.epoch, register.state.cutEpoch)
        guard epoch > cutEpoch, !RecoveryMutation.cutKeepsCachedRecords.isOn else { return false }
        cutEpoch = epoch
        records.forgetLog()
        (supply, missing, missingCopies, readAheadFrom) = (.unknown, nil, [], nil)
        (drainedTicket, needsRefresh) = (0, true)
        if read != nil { read = .outdated }
        return true
    }

    /// Whether there is nothing to hand out, as far as the last fetch and the cached state tell.
    var isDrained: Bool { isExhausted && missing ?? .max >= records.highWatermark && missingCopies.isEmpty }

    var hasAllShelves: Bool { records.shelves.missing(in: register.state).isEmpty }

    private var isExhausted: Bool { if case .exhausted = supply { true } else { false } }

    func mayHaveMessages(at time: QueueTime) -> Bool {
        switch supply {
        case .unknown: isLoaded
        case .exhausted(let untilMs): untilMs.map { $0 <= time.clusterMs } ?? false
        }
    }

    /// The next local time at which a read may start or a message becomes ready.
    func wakeMs(_ time: QueueTime) -> UInt64 {
        let readMs = resumeMs > time.localMs ? resumeMs : .max
        guard case .exhausted(let untilMs?) = supply, untilMs > time.clusterMs else { return readMs }
        return min(readMs, time.localMs + untilMs - time.clusterMs)
    }

    /// Makes the next waiter cause a deal.
    mutating func invalidate() { supply = .unknown }

    /// Lets the waiters return whose refresh has found nothing.
    mutating func endSweep() { if isDrained { drainedTicket = refreshedTicket } }

    mutating func observe(firstOffset: Offset) { records.observe(firstOffset: firstOffset, highWatermark: 0) }

    mutating func observe(_ signal: QueueSignal) {
        switch signal {
        case .highWatermark(let end):
            if !QueueMutation.queueSleepsThroughRecord.isOn { records.observe(firstOffset: 0, highWatermark: end) }
        case .version(let version):
            if !QueueMutation.queueSleepsThroughNack.isOn { signalled = max(signalled, version) }
        }
    }

    // MARK: Rounds

    mutating func plan(_ commands: [QueueCommand], _ claims: [QueueClaim], _ context: QueueContext) -> QueueRound {
        records.shelves.dropUnreferenced(by: register.state)
        for case .shelve(let shelving) in commands { records.shelves.insert(shelving.shelf, id: shelving.id) }
        let round = register.plan(
            commands, claims, records: records, policy: context.definition.policy, cuts: cuts,
            nowMs: context.time.clusterMs)
        (missing, missingCopies) = (round.deal.missing, round.deal.missingCopies)
        let nextDueMs = QueueMutation.queueSleepsThroughDelay.isOn ? nil : round.deal.nextDueMs
        supply = round.deal.hasRoom ? .exhausted(untilMs: nextDueMs) : .unknown
        readAheadFrom = round.deal.handouts.isEmpty ? nil : round.state.next
        return round
    }

    /// Returns whether the round's results hold. If not, it can be planned again.
    mutating func conclude(
        _ round: QueueRound, _ response: Result<QueueRegister.Outcome, QueueFault>
    ) throws(QueueFault) -> Bool {
        readAheadFrom = nil
        var conclusion = QueueRegister.Conclusion.void
        defer { if conclusion != .confirmed { (supply, drainedTicket) = (.unknown, 0) } }
        if case .failure(.unknown) = response { _ = try? register.conclude(round, .unknown) }
        let outcome = try response.get()
        do { conclusion = try register.conclude(round, outcome) } catch { throw .unreadable(error) }
        guard conclusion != .deleted else { throw .gone }
        isLoaded = true
        // The deal describes the round's state, which the copy does not hold if another write has overtaken it.
        if register.state != round.state { supply = .unknown }
        records.dropSettled(in: register.state)
        return conclusion == .confirmed
    }

    mutating func fail(_ fault: QueueFault, _ context: inout QueueContext) {
        self.fault = fault
        pause(&context)
    }

    private mutating func pause(_ context: inout QueueContext) {
        resumeMs = context.nowMs + backoff.pause(jitter: context.random.next())
    }

    // MARK: Reads

    /// While the client `isWriting`, a signalled version is probably its own.
    mutating func nextRead(for demand: QueueContext.Demand, isWriting: Bool, _ context: QueueContext) -> QueueRequest? {
        guard read == nil, context.nowMs >= resumeMs else { return nil }
        let isWanted = !isLoaded || needsRefresh || fault != nil || isDrained && demand.ticket > refreshedTicket
        if demand.isHungry && isWanted || isOverlooked(context) {
            (needsRefresh, refreshedMs) = (false, context.nowMs)
            read = .refresh(ticket: context.lastWaiterID)
            return .readState
        }
        let attachments = records.shelves.missing(in: register.state) + missingCopies
        if !attachments.isEmpty {
            read = .attachments
            return .load(attachments)
        }
        if let offset = offsetToLoad {
            read = .records(from: offset)
            return fetch(from: offset)
        }
        guard demand.isHungry, isExhausted, !isWriting, signalled > register.version ?? .zero else { return nil }
        // The read may miss a version that no quorum has yet. The next replica to accept it signals again.
        (read, signalled) = (.state, .zero)
        return .readState
    }

    /// Repetitions or another partition may fill every receive, so that no waiter ever asks for this partition's new messages.
    private func isOverlooked(_ context: QueueContext) -> Bool {
        context.dealtMs >= refreshedMs + QueueTuning.refreshMs && !QueueMutation.queueBusyClientNeverLooks.isOn
            && (isExhausted || register.state.next >= records.highWatermark)
    }

    private func fetch(from offset: Offset) -> QueueRequest {
        .fetch(from: offset, bytesMax: min(QueueTuning.fetchBytesMax, bytesMax / 16))
    }

    /// The offset to fetch: a record that a deal has missed, or else the read-ahead for the next batch.
    private var offsetToLoad: Offset? {
        if let missing, missing < records.highWatermark, records.firstMissing(from: missing) == missing {
            return missing
        }
        guard let next = readAheadFrom, records.bytes <= bytesMax / 2 else { return nil }
        let end = records.firstMissing(from: next)
        return end - next < QueueTuning.readAheadMin && end < records.highWatermark ? end : nil
    }

    private mutating func observe(_ bytes: [UInt8], version: Ballot) throws(QueueFault) {
        do { guard try register.observe(bytes, version: version) else { return } } catch { throw .unreadable(error) }
        supply = .unknown
        records.dropSettled(in: register.state)
    }

    /// Takes in the state, and returns the second half of a refresh. The next round or check notices a deleted register.
    mutating func insert(state: Result<Cell?, QueueFault>, _ context: inout QueueContext) -> QueueRequest? {
        do throws(QueueFault) {
            if let cell = try state.get(), case .value(let bytes) = cell.content {
                try observe(bytes, version: cell.version)
            }
        } catch {
            endRead(error, &context)
            return nil
        }
        isLoaded = true
        guard case .refresh = read else {
            endRead(nil, &context)
            return nil
        }
        // With new records at hand, only the ends of the log are needed.
        let next = max(register.state.next, records.firstOffset)
        return fetch(from: records.records(from: next) == nil ? next : .max)
    }

    mutating func insert(_ fetched: Result<QueueResponse.Fetched, QueueFault>, _ context: inout QueueContext) {
        if case .outdated = read { return endRead(nil, &context) }
        do throws(QueueFault) {
            records.insert(try fetched.get(), bytesMax: bytesMax)
            endRead(nil, &context)
        } catch { endRead(error, &context) }
    }

    mutating func insert(attachments: Result<[(QueueAttachment, [UInt8]?)], QueueFault>, _ context: inout QueueContext)
    {
        if case .outdated = read { return endRead(nil, &context) }
        missingCopies = []
        do throws(QueueFault) {
            let found = try attachments.get()
            do { try records.insert(found) } catch { throw .unreadable(error) }
            endRead(nil, &context)
        } catch { endRead(error, &context) }
    }

    private mutating func endRead(_ failure: QueueFault?, _ context: inout QueueContext) {
        supply = .unknown
        if let failure { fail(failure, &context) }
        switch exchange(&read, with: nil) {
        case .refresh(let ticket):
            (refreshedTicket, fault) = (ticket, failure)
            if failure == nil { backoff.reset() } else { drainedTicket = ticket }
        case .records(let offset):
            // A primary that serves less than an earlier one has reported is not asked in a tight loop.
            if failure == nil, records.firstMissing(from: offset) == offset { pause(&context) }
        case .attachments, .state, .outdated, nil: break
        }
    }
}
