import QueueCore
import Wire

/// Fires some timers of one lane: it reads their topic, and then runs their transactions side by side.
struct TimerRound {
    enum Step {
        case topic
        case pause
        case restore
        case primary(UInt32)
        case move(Int)
        case dropReplaced
    }

    private enum Phase {
        /// Nil until the topic's register is read.
        case readingTopic(TopicRegister?)
        /// `spread` selects the partition of the records without a key.
        case readingPrimaries(TopicRegister, spread: UInt64)
        case moving
    }

    /// A restore ends this long after it has finished a topic, in milliseconds, unless it is killed within its last writes.
    private static let restoreEndMs: UInt64 = 3_600_000

    let topicName: String
    let timers: [DueTimer]
    private(set) var failure: ErrorMessage?
    private(set) var hadConflict = false
    private let lane: Key
    private var phase = Phase.readingTopic(nil)
    private var pauses: [TimerPause] = []
    /// Why it is unknown whether the whole cluster is being restored.
    private var restoreDoubt: ErrorMessage?
    /// By partition. They are read only while this node has cut links.
    private var primaries: [UInt32: NodeID] = [:]
    private var moves: [TimerMove] = []
    private var outstanding = 0

    /// Nil without timers.
    init?(_ timers: [DueTimer], of lane: Key, _ context: inout NodeContext) {
        guard let name = timers.first?.topic else { return nil }
        (self.timers, self.lane, topicName) = (timers, lane, name)
        context.readAcrossCuts(TopicRegister.key(name), for: expect(.topic))
        context.readAcrossCuts(TimerKey.restore, for: expect(.restore))
        context.readAcrossCuts(TimerKey.pause(of: name), for: expect(.pause))
    }

    var isOver: Bool { outstanding == 0 }

    mutating func handle(
        _ step: Step, _ result: OperationResult, _ counters: inout CounterTable<TimerCounter>,
        _ context: inout NodeContext
    ) {
        outstanding -= 1
        switch step {
        case .restore: restoreDoubt = result.error
        // Only that partition's transaction fails for it.
        case .primary: break
        default: failure = failure ?? result.error
        }
        switch step {
        case .topic where result.error == nil:
            let topic = result.storedCell?.value(atMs: 0).flatMap { TopicRegister($0) }
            phase = .readingTopic(topic)
            if topic == nil { failure = ErrorMessage(code: .unknownTopic, detail: "the topic does not exist") }
        case .pause, .restore:
            if case .value(let bytes)? = result.storedCell?.content { pauses.append(TimerPause(bytes)) }
        case .primary(let index): primaries[index] = PartitionConfiguration(in: result.storedCell)?.primary
        case .move(let index):
            guard case .transacted(let outcome)? = result.response else { break }
            if outcome.failures.isEmpty { counters.add(moves[index].counts) }
            // A replaced record is no sign of another mover, so it does not end a takeover.
            let replaced = moves[index].replaced(given: outcome.failures)
            if outcome.failures.count > replaced.count { hadConflict = true }
            for check in replaced {
                let deletion = RegisterChange.delete(condition: .version(check.version))
                context.start(.write(deletion, .quorum), key: check.key, for: expect(.dropReplaced))
            }
        default: break
        }
        if isOver, failure == nil, case .readingTopic(let topic?) = phase { prepareMoves(to: topic, &context) }
        if isOver, failure == nil, case .readingPrimaries(let topic, let spread) = phase {
            phase = .moving
            move(to: topic, spread: spread, &context)
        }
    }

    private mutating func prepareMoves(to topic: TopicRegister, _ context: inout NodeContext) {
        // All timers share that one key, so its loss holds back only the topics that a restore may still be filling.
        if let restoreDoubt, topic.origin?.isOlder(thanMs: Self.restoreEndMs, nowMs: context.wallMs) == false {
            failure = restoreDoubt
            return
        }
        guard !pauses.contains(where: { $0.applies(to: topic.id) }) else {
            failure = ErrorMessage(code: .notReady, detail: "a restore from a backup is not finished")
            return
        }
        let spread = context.random.next() >> 1
        phase = .readingPrimaries(topic, spread: spread)
        guard context.mayBePartlyDown, context.links.hasCuts(at: context.identity.id) else { return }
        for index in Set(timers.map { $0.partition(in: topic.configuration, spread: spread) }).sorted() {
            let key = PartitionConfiguration.key(PartitionID(topic: topic.id, index: index))
            context.readAcrossCuts(key, for: expect(.primary(index)))
        }
    }

    private mutating func move(to topic: TopicRegister, spread: UInt64, _ context: inout NodeContext) {
        let (own, isSplit) = (context.identity.id, context.mayBePartlyDown)
        let groups = Dictionary(grouping: timers) { timer -> TimerRoute in
            guard isSplit else { return TimerRoute(partition: 0, coordinator: own) }
            let index = timer.partition(in: topic.configuration, spread: spread)
            let coordinator = primaries[index].map {
                context.coordinator(of: timer, in: PartitionID(topic: topic.id, index: index), ledBy: $0)
            }
            return TimerRoute(partition: index, coordinator: coordinator ?? own)
        }
        do throws(WireError) {
            for (route, group) in groups.sorted(by: { $0.key < $1.key }) {
                let packed = try TimerMove.moves(of: group, to: topic.configuration, nowMs: context.timeOfDayMs) {
                    isSplit ? spread : spread + UInt64($0)
                }
                for move in packed {
                    let request = try move.request(to: topic.id)
                    context.call(route.coordinator, .transact(request), about: lane, for: expect(.move(moves.count)))
                    moves.append(move)
                }
            }
        } catch { failure = ErrorMessage(code: .internalError, detail: "\(error)") }
    }

    private mutating func expect(_ step: Step) -> Requester {
        outstanding += 1
        return .timer(lane, step)
    }
}
