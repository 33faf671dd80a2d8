import QueueCore
import Wire

/// One gateway's `QueueScheduler`, whose requests are served one after the other. It keeps its cache across elections.
final class RecoveryWorker {
    private struct Refusal: Error {}

    static let ackWaitMs: UInt64 = 1_500
    /// Outputs after which a request counts as stuck.
    private static let stepsMax = 500

    private let site: RecoverySite
    private var scheduler: QueueScheduler
    private var attachments: [QueueAttachment: [UInt8]] = [:]
    private var lastRequest: UInt64 = 0
    private var timerMs: UInt64?

    init(site: RecoverySite, seed: UInt64) {
        self.site = site
        scheduler = Self.newScheduler(site, seed: seed)
    }

    private static func newScheduler(_ site: RecoverySite, seed: UInt64) -> QueueScheduler {
        QueueScheduler(
            definition(site), partitions: 1, tuning: QueueTuning(patienceMs: 5_000), seed: seed, at: time(site))
    }

    private static func time(_ site: RecoverySite) -> QueueTime {
        QueueTime(localMs: site.cluster.nowMs, clusterMs: site.cluster.wallMs)
    }

    private static func definition(_ site: RecoverySite) -> QueueDefinition {
        var policy = QueuePolicy(attemptsMax: QueuePolicy.unlimitedAttempts, backoffMs: [], isOrdered: false)
        policy.protectDelays(from: TopicConfiguration(retentionMs: 0))
        (policy.ownsTopic, policy.restoredMs) = (true, site.restoredMs)
        var definition = QueueDefinition(
            id: 1, topic: "r", topicID: nil, deadLetterTopic: "d", ackWaitMs: ackWaitMs, policy: policy, starts: [])
        definition.cuts[0] = site.configuration?.cuts
        return definition
    }

    /// The stored state.
    var state: QueueState {
        site.read(RecoverySite.stateKey)?.value(atMs: 0).flatMap { try? QueueState($0) } ?? QueueState(next: 0)
    }

    /// Reads the cuts, as a gateway does within a second.
    func learnPast() { _ = complete { _ in .configure(Self.definition(site), partitions: 1) } }

    func receive(_ count: Int) -> [QueueHandout] {
        guard
            case .received(_, .success(let batches))? = complete({ .receive($0, max: count, waitMs: 0, ackWaitMs: nil) }
            )
        else { return [] }
        return batches.flatMap(\.handouts)
    }

    /// Returns false if the receipt is stale.
    func acknowledge(_ delivery: QueueDelivery) -> Bool { settles { .settle($0, [(UInt32(0), delivery)], .ack) } }

    func redrive(_ record: Record, at offset: Offset, copyExpiryMs: UInt64) -> Bool {
        attachments[.copy(offset: offset, expiryMs: copyExpiryMs)] = QueueCopy.encode(record)
        let message = QueueRedrive(offset: offset, key: nil, copyExpiryMs: copyExpiryMs)
        let closure = LetterClosure(ClosedLetters(), replacing: site.read(RecoverySite.lettersKey)?.version)
        return settles { .redrive($0, partition: 0, [message], closing: closure) }
    }

    /// The worker of a restored cluster. Copies and shelves never change, so it shares them.
    func successor(at site: RecoverySite, seed: UInt64) -> RecoveryWorker {
        let worker = RecoveryWorker(site: site, seed: seed)
        worker.attachments = attachments
        return worker
    }

    private func settles(_ input: (UInt64) -> QueueScheduler.Input) -> Bool {
        if case .settled(_, .success(let stale))? = complete(input) { stale.isEmpty } else { false }
    }

    /// Returns the output that ends the request; nil for an input that is no request.
    private func complete(_ input: (UInt64) -> QueueScheduler.Input) -> QueueScheduler.Output? {
        lastRequest += 1
        let first = input(lastRequest)
        var (inputs, result) = ([.tick, first], QueueScheduler.Output?.none)
        for _ in 0..<Self.stepsMax {
            if inputs.isEmpty {
                if case .configure = first { break }
                guard result == nil, let dueMs = timerMs.take() else { break }
                site.cluster.run(forMs: dueMs - min(dueMs, site.cluster.nowMs))
                inputs.append(.tick)
            }
            for output in scheduler.handle(inputs.removeFirst(), at: Self.time(site)) {
                switch output {
                case .received, .settled: result = output
                case .request(_, let request): inputs += serve(request).map { [.response(partition: 0, $0)] } ?? []
                case .verify: inputs += [.configure(Self.definition(site), partitions: 1), .verified]
                case .wake(let atMs): timerMs = atMs
                // It has been idle for long, and the tick before the request has shown that.
                case .closed: scheduler = Self.newScheduler(site, seed: lastRequest)
                case .follow: break
                }
            }
        }
        return result
    }

    private func serve(_ request: QueueRequest) -> QueueResponse? {
        switch request {
        case .readState: return .state(.success(site.read(RecoverySite.stateKey)))
        case .round(.read): return .round(.success(.found(site.read(RecoverySite.stateKey))))
        case .round(.write(let value, let condition)):
            guard let answer = site.write(value, to: RecoverySite.stateKey, if: condition) else {
                return .round(.failure(.unknown(Refusal())))
            }
            return .round(.success(answer.applied ? .applied(answer.version) : .found(answer.current)))
        case .round(.redrive(let redrive)):
            guard let response = site.commit(redrive) else { return .round(.failure(.unknown(Refusal()))) }
            return .round(RedriveCommit.outcome(of: response).map { .success($0) } ?? .failure(.failed(Refusal())))
        case .fetch(let offset, _):
            guard let found = site.fetch(from: offset) else { return .fetched(.failure(.failed(Refusal()))) }
            let items = found.batches.flatMap { (try? $0.entries()) ?? [] }.filter { $0.offset >= offset }
            return .fetched(
                .success(
                    .init(
                        items: items.map { .init(offset: $0.offset, record: $0.record) },
                        offsets: offset..<(found.batches.last?.endOffset ?? offset),
                        log: found.firstOffset..<max(found.firstOffset, found.highWatermark))))
        case .load(let wanted): return .loaded(.success(wanted.map { ($0, attachments[$0]) }))
        case .chore(let number, .shelve(let shelving), _):
            attachments[.shelf(id: shelving.id)] = shelving.shelf.encoded
            return .chore(number: number, .success(([.shelve(shelving)], 0)))
        case .chore, .delete, .transact: return nil
        }
    }
}
