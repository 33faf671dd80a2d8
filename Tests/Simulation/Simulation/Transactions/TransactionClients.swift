import QueueCore
import Wire

/// Draws the clients' requests, each as a message and in the terms of `SerialModel`, and records the responses.
struct TransactionClients {
    /// One request on the wire.
    struct Call {
        var model: SerialModel.Request
        var message: Message
        var ttlMs: UInt64 = 0
        /// The partitions that it publishes to, and the number of its batch in each.
        var batches: [(partition: Int, number: Int)] = []
        var client: Int?
        var invoked: UInt64 = 0
        var returned = UInt64.max
        /// Whether the response says that it did nothing.
        var hasFailed = false
    }

    /// A value with its version, as a response showed it.
    struct Sighting {
        let key: Int
        let value: Int64
        let version: Ballot
        let during: ClosedRange<UInt64>
    }

    static let numbers = GroupClients.numbers
    static let (lock, queue, firstData) = (0, 1, 2)
    static let prefix = "x/"

    let keys: [Key]
    var dice: Dice
    var calls: [Call] = []
    /// When a consumer first saw each batch.
    var seenAt: [Int: UInt64] = [:]
    var deletions = DeletedBatches()
    private(set) var sightings: [Sighting] = []
    private let script: TransactionScript

    init(_ script: TransactionScript = TransactionScript(), seed: UInt64 = 0) {
        self.script = script
        dice = Dice(seed: seed, Scenario.transactionDice, 1)
        keys =
            [.system("lock/\(seed)"), QueueKey.state(queue: "q", id: seed, partition: 0).key]
            + (0..<script.keys).map { Key("\(Self.prefix)\(seed)-\($0)") }
    }

    var dataKeys: Range<Int> { Self.firstData..<keys.count }

    // MARK: Requests

    mutating func draw(partitions: Int) -> Call {
        let key = dice.pick(Self.firstData...keys.count - 1)
        switch dice.pick(script.weights) ?? .get {
        case .get: return get(script.uses(.redelivery) && dice.chance(0.2) ? Self.queue : key)
        case .consistentRead: return transaction(dataKeys.map { .init(key: $0, reads: true) })
        case .scan:
            return Call(
                model: .init(steps: dataKeys.map { .init(key: $0, reads: true) }),
                message: .scanRequest(
                    ScanRequest(
                        prefix: Array(Self.prefix.utf8), after: [], limit: 100, keysOnly: false, isDescending: false)))
        case .overwrite: return write(.init(key: key, effect: drawEffect()))
        case .compareAndSet: return write(.init(key: key, expected: .some(known(key)?.value), effect: drawEffect()))
        case .redelivery:
            let effect = SerialModel.Effect.put(newValue() << 2 | 3, isMortal: false)
            return write(.init(key: Self.queue, expected: .some(known(Self.queue)?.value), effect: effect))
        case .lock: return write(.init(key: Self.lock, expected: .some(nil), effect: .put(newValue(), isMortal: true)))
        case .transaction: return drawTransaction(using: key, partitions: partitions)
        }
    }

    func get(_ key: Int) -> Call {
        Call(
            model: .init(steps: [.init(key: key, reads: true)]),
            message: .readRequest(ReadRequest(key: keys[key], consistency: .quorum)))
    }

    private mutating func drawTransaction(using written: Int, partitions: Int) -> Call {
        var steps: [SerialModel.Step] = []
        if let lease = known(Self.lock), dice.chance(0.3) { steps.append(.init(key: Self.lock, expected: lease.value)) }
        if let state = sightings.filter({ $0.key == Self.queue }).suffix(dice.pick(1...2)).first, dice.chance(0.4) {
            steps.append(.init(key: Self.queue, effect: .ack(message: dice.pick(0...1), token: state.value >> 2)))
        }
        for key in dataKeys where key == written || dice.chance(0.7) {
            var step = SerialModel.Step(key: key)
            if key == written || dice.chance(0.5) { step.effect = dice.chance(0.3) ? .add(newValue()) : drawEffect() }
            if dice.chance(script.checks) { step.expected = .some(dice.chance(0.8) ? known(key)?.value : nil) }
            step.reads = step.effect == nil || dice.chance(0.7)
            steps.append(step)
        }
        var call = transaction(steps, isIdempotent: dice.chance(script.repeats))
        call.batches = (0..<partitions).filter { _ in dice.chance(script.publishes) }.map { ($0, 0) }
        return call
    }

    mutating func transaction(_ steps: [SerialModel.Step], isIdempotent: Bool = false) -> Call {
        var body = Transact()
        let ttlMs = dice.pick(script.ttlMs)
        for step in steps {
            let key = keys[step.key]
            if step.reads { body.reads.append(key) }
            if let expected = step.expected {
                let kind: Transact.CheckKind =
                    expected == nil ? .absent : step.key == Self.lock ? .lock : dice.chance(0.7) ? .version : .json
                body.checks.append(
                    .init(
                        key: key, kind: kind, version: known(step.key)?.version ?? .zero,
                        value: Self.bytes(expected ?? 0, step.key)))
            }
            switch step.effect {
            case .put(let value, let isMortal):
                body.writes.append(
                    .init(key: key, kind: .put, value: Self.bytes(value, step.key), ttlMs: isMortal ? ttlMs : nil))
            case .delete: body.writes.append(.init(key: key, kind: .delete))
            case .add(let amount): body.writes.append(.init(key: key, kind: .increment, amount: UInt64(amount)))
            case .ack(let message, let token):
                body.acks.append(.init(key: key, offset: Offset(message), token: UInt64(token)))
            case nil: break
            }
        }
        if isIdempotent {
            body.idempotency = .init(key: Key(Transact.outcomePrefix + "\(calls.count)".utf8), digest: 1)
        }
        return Call(
            model: .init(id: calls.count, steps: steps, isIdempotent: isIdempotent), message: .transact(body),
            ttlMs: ttlMs)
    }

    private mutating func write(_ step: SerialModel.Step) -> Call {
        let ttlMs = dice.pick(script.ttlMs)
        let condition: Condition =
            step.expected == nil ? .none : known(step.key).map { .version($0.version) } ?? .absent
        var change = RegisterChange.delete(condition: condition)
        if case .put(let value, let isMortal)? = step.effect {
            change =
                step.key == Self.lock
                ? .acquire(owner: String(value), ttlMs: ttlMs)
                : .put(value: Self.bytes(value, step.key), ttlMs: isMortal ? ttlMs : nil, condition: condition)
        }
        return Call(
            model: .init(id: calls.count, steps: [step], isOverwrite: step.expected == nil),
            message: .writeRequest(WriteRequest(key: keys[step.key], consistency: .quorum, change: change)),
            ttlMs: ttlMs)
    }

    private mutating func drawEffect() -> SerialModel.Effect {
        dice.chance(script.deletes) ? .delete : .put(newValue(), isMortal: dice.chance(script.expires))
    }

    /// Random in 40 bits, so that no two sums of a history are equal.
    mutating func newValue() -> Int64 { dice.pick(1...1 << 40) }

    private func known(_ key: Int) -> Sighting? { sightings.last { $0.key == key } }

    // MARK: Responses

    mutating func record(_ response: Message, of index: Int, at now: UInt64) {
        var call = calls[index]
        defer { calls[index] = call }
        // A replayed response shows what an earlier request saw.
        let during = (call.model.isIdempotent ? 0 : call.invoked)...now
        var (cells, versions, isApplied): ([Cell?], [Ballot?], Bool) = ([], [], true)
        switch response {
        case .readAnswer(let answer): cells = [answer.cell]
        case .scanAnswer(let page): cells = dataKeys.map { key in page.items.first { $0.key == keys[key] }?.cell }
        case .writeAnswer(let answer):
            (versions, isApplied) = ([answer.version], answer.applied)
            if !isApplied { (cells, call.model.steps[0].reads) = ([answer.current], true) }
        case .transacted(let answer):
            (cells, versions, isApplied) = (
                answer.reads.map(\.cell), answer.writes.map(\.version), answer.failures.isEmpty
            )
        case .error(let error):
            call.hasFailed = error.code != .outcomeUnknown
            return
        default: return
        }
        var result = SerialModel.Result(isApplied: isApplied)
        for (step, cell) in zip(call.model.steps.filter(\.reads), cells) {
            let value = cell?.value(atMs: 0).map { Self.number($0, step.key) }
            result.reads.append(value)
            if let value, let cell {
                sightings.append(Sighting(key: step.key, value: value, version: cell.version, during: during))
            }
        }
        let writes = call.model.steps.filter { if case .ack? = $0.effect { false } else { $0.effect != nil } }
        for case (let step, let version?) in zip(writes, versions) {
            guard case .put(let value, _)? = step.effect else { continue }
            sightings.append(Sighting(key: step.key, value: value, version: version, during: during))
        }
        (call.model.result, call.returned) = (result, now)
    }

    // MARK: Values

    /// A queue's value is the stored form of two leased messages. Its count of dead letters repeats their token.
    private static func bytes(_ value: Int64, _ key: Int) -> [UInt8] {
        guard key == queue else { return Array(String(value).utf8) }
        let token = UInt64(value >> 2)
        var writer = ByteWriter()
        writer.raw([1, 2])
        for group in 0..<6 { writer.integer(UInt8(token >> (7 * group) & 0x7F) | (group < 5 ? 0x80 : 0)) }
        writer.raw([0, 2, 0, 2, 1, 0])
        writer.integer(token)
        return writer.bytes + [0]
    }

    /// Returns -1, which no operation writes, for bytes that it cannot read.
    private static func number(_ bytes: [UInt8], _ key: Int) -> Int64 {
        if key == lock { return (try? Lease(bytes)).flatMap { Int64($0.owner) } ?? -1 }
        guard key == queue, let state = try? QueueState(bytes) else { return Int64(counter: bytes) ?? -1 }
        return Int64(state.dead) << 2 | (state.tokenToAcknowledge(0) == nil ? 0 : 1)
            | (state.tokenToAcknowledge(1) == nil ? 0 : 2)
    }
}
