import DequeModule
import QueueCore
import Wire

/// Appends delayed records and fires schedules (docs/internals/transactions.md).
///
/// The replica reports each timer that it stores, and the store is searched for lanes at the start and after a change of the ring. Memory
/// grows with the lanes, not with their records, and no message is sent until a timer is due.
struct TimerMover {
    /// A failure is logged once its lane is this late, in milliseconds: failovers take less.
    private static let warningMs: UInt64 = 10_000

    private var lanes: [Key: TimerLane] = [:]
    private var division = TimerDivision()
    private var rounds: [Key: TimerRound] = [:]
    /// Lanes that wait for their read. Each gets one page before any gets another.
    private var ready: Deque<Key> = []
    private var shares: RoundShares
    private var warned: Set<Key> = []
    /// The prefixes of the lanes with timers that were out of reach.
    private var passed: Set<Key> = []
    /// The search goes on after this key; nil once it has ended.
    private var searchedTo: [UInt8]?
    /// When `ready` is filled again, by the monotonic clock.
    private var reviewMs = UInt64.max
    private var searchRetryMs: UInt64 = 0
    private var counters = CounterTable<TimerCounter>()

    init(limits: CoreLimits.Timers) {
        shares = RoundShares(limits: limits)
        restartSearch(limits)
    }

    var nextTickMs: UInt64 { ready.isEmpty && searchedTo == nil && !shares.hasLaneToResume ? reviewMs : 0 }

    mutating func restartSearch(_ limits: CoreLimits.Timers) {
        if limits.searchesStore, !TimerMutation.noTimerSearch.isOn { searchedTo = [] }
    }

    /// A new connection, or news of a cut link, may have brought their timers within reach.
    mutating func revisitPassedLanes(_ context: NodeContext) {
        for prefix in exchange(&passed, with: []).sorted() { open(prefix, context) }
    }

    mutating func record(stored key: Key, in part: TimerPart, _ context: NodeContext) {
        divideLanes(context)
        let prefix = Key(TimerKey.lane(of: key))
        let name = part.name(in: prefix)
        if TimerMutation.laneNeverRewinds.isOn, lanes[name] != nil { return }
        lanes[name, default: TimerLane(prefix, part)].rewind(to: key)
        planReview(of: name, context)
    }

    /// Reads pages and starts rounds until it has to wait.
    mutating func advance(_ context: inout NodeContext) {
        guard context.nowMs >= nextTickMs, context.ring != nil else { return }
        divideLanes(context)
        let limits = context.limits.timers
        for _ in 0..<limits.pagesPerStep {
            guard search(&context) else { break }
        }
        for _ in 0..<limits.pagesPerStep {
            if ready.isEmpty, context.nowMs >= reviewMs { review(context) }
            if ready.isEmpty, let name = shares.resume() { ready.append(name) }
            guard rounds.count < limits.inFlightMax.rounds,
                rounds.values.reduce(0, { $0 + $1.timers.count }) < limits.inFlightMax.timers,
                let name = ready.first, read(name, &context)
            else { return }
            ready.removeFirst()
            planReview(of: name, context)
        }
    }

    mutating func handle(_ step: TimerRound.Step, of name: Key, _ result: OperationResult, _ context: inout NodeContext)
    {
        rounds[name]?.handle(step, result, &counters, &context)
        guard rounds[name]?.isOver == true, let round = rounds.removeValue(forKey: name) else { return }
        shares.end(name)
        if let next = shares.resume() { ready.insert(next, at: min(1, ready.count)) }
        lanes[name]?.endRound(failure: round.failure, hadConflict: round.hadConflict, context)
        if round.hadConflict { counters[.timerConflicts] += 1 }
        if let failure = round.failure {
            counters[.timerFailures] += 1
            if lanes[name]?.overdueMs(context) ?? 0 > Self.warningMs,
                warned.insert(name).inserted
            {
                context.note(.warning, "scheduled records for topic '\(round.topicName)' wait: \(failure.detail)")
            }
        }
        planReview(of: name, context)
        advance(&context)
    }

    func statistics(_ context: NodeContext) -> [NodeStatistics.Item] {
        let orphans = Set(lanes.values.filter { $0.failure?.code == .unknownTopic }.map(\.prefix)).count
        let earliestMs = lanes.values.compactMap(\.earliestRecordMs).reduce(
            min(context.wallMs, context.timeOfDayMs), min)
        return counters.items + [
            Statistic.timerPositionMs.item(searchedTo == nil ? earliestMs : 0),
            Statistic.timerOverdueMs.item(lanes.values.map { $0.overdueMs(context) }.max() ?? 0),
            Statistic.timerLanesWithoutTopic.item(orphans),
        ]
    }

    /// Reads every lane again once its timers belong to other parts.
    private mutating func divideLanes(_ context: NodeContext) {
        let present = TimerDivision(context)
        guard exchange(&division, with: present) != present else { return }
        for prefix in Set(exchange(&lanes, with: [:]).values.map(\.prefix)) { open(prefix, context) }
    }

    private mutating func open(_ prefix: Key, _ context: NodeContext) {
        for part in TimerDivision(context).parts
        where !part.isDelay || prefix.bytes.starts(with: TimerKey.recordPrefix) {
            record(stored: prefix, in: part, context)
        }
    }

    private mutating func planReview(of name: Key, _ context: NodeContext) {
        guard !shares.contains(name), let waitMs = lanes[name]?.waitMs(context) else { return }
        reviewMs = min(reviewMs, context.nowMs + waitMs)
    }

    private mutating func review(_ context: NodeContext) {
        reviewMs = .max
        let isBlocked = TimerMutation.failedLaneBlocksOthers.isOn && lanes.values.contains { $0.failure != nil }
        for (name, lane) in lanes where !shares.contains(name) {
            if isBlocked, lane.failure == nil { continue }
            let waitMs = lane.waitMs(context)
            if waitMs == 0 { ready.append(name) } else { reviewMs = min(reviewMs, context.nowMs + waitMs) }
        }
        ready.sort()
    }

    /// Finds one more lane, and returns whether the search can go on at once.
    private mutating func search(_ context: inout NodeContext) -> Bool {
        guard let after = searchedTo, context.nowMs >= searchRetryMs else { return false }
        let query = RegisterQuery(.keys(prefix: TimerKey.prefix, after: after, isDescending: false), limit: 1)
        guard context.isLoaded(.registers(query), orPark: .job(.timerSearch)) else { return false }
        guard let page = Self.page(query, &context) else {
            searchRetryMs = context.nowMs + context.limits.timers.retryPauseMs.upperBound
            return false
        }
        let lane = page.items.first.map { TimerKey.lane(of: $0.key) }
        if let lane { open(Key(lane), context) }
        searchedTo = lane.map { $0 + [.max] }
        return true
    }

    /// Returns false while the lane's page is being loaded.
    private mutating func read(_ name: Key, _ context: inout NodeContext) -> Bool {
        guard var lane = lanes[name] else { return true }
        let query = lane.query(context.limits.timers)
        guard context.isLoaded(.registers(query), orPark: .job(.timers)) else { return false }
        defer { lanes[name] = lane.isEmpty ? nil : lane }
        guard let page = Self.page(query, &context) else {
            let failure = ErrorMessage(code: .internalError, detail: "the store cannot be read")
            lane.endRound(failure: failure, hadConflict: false, context)
            return true
        }
        let (due, unreadable) = lane.select(from: page, context)
        if lane.hasPassedTimers { passed.insert(lane.prefix) }
        counters[.timersUnreadable] += UInt64(unreadable.count)
        if let key = unreadable.first {
            context.note(.error, "timer \(key.description.debugDescription) has an unknown format and does not fire")
        }
        if lane.failure == nil { warned.remove(name) }
        if let topic = due.first?.topic, !context.isWithdrawn,
            shares.begin(name, in: lane.failure == nil ? .topic(topic) : .failing)
        {
            rounds[name] = TimerRound(due, of: name, &context)
        }
        return true
    }

    private static func page(_ query: RegisterQuery, _ context: inout NodeContext) -> RegisterPage? {
        do throws(StoreError) { return try context.store.registers(query) } catch {
            context.counters[.storeErrors] += 1
            _ = context.noticeDamage(error)
            return nil
        }
    }
}
