import NIOCore
import Synchronization
import Wire
import WireTransport

/// Puts the records of concurrent callers into batches. One batch of a partition is on its way at a time; what comes
/// meanwhile makes the next one, so batches grow with the load and a lone record waits for nobody.
final class Publisher: Sendable {
    /// One caller's publish, which ends when all of its records have. Guarded by the publisher's lock.
    private final class Call: @unchecked Sendable {
        typealias Continuation = UnsafeContinuation<PublishOutcome, Never>

        var positions: [RecordPosition]
        var unanswered = 0
        var failures: [PublishOutcome.Failure] = []
        /// Partitions that have not taken a part: no later part of this call may overtake it there.
        var failedPartitions: Set<UInt32> = []
        let deadline: NIODeadline
        let trace: TraceContext?
        let continuation: Continuation

        init(count: Int, deadline: NIODeadline, trace: TraceContext?, continuation: Continuation) {
            self.deadline = deadline
            self.trace = trace
            positions = Array(repeating: RecordPosition(partition: 0, offset: 0), count: count)
            self.continuation = continuation
        }
    }

    /// A caller's records for one partition, no more than fit into a batch.
    private struct Group: Sendable {
        var call: Call
        var records: [Record] = []
        /// Where the records stand in the caller's list.
        var places: [Int] = []
        var bytes = 0
        var isKeyless = false
    }

    private struct Queue {
        private var groups: [Group] = []
        private var isBusy = false

        /// Returns whether the queue was idle, so that the caller must start draining it.
        mutating func add(_ group: consuming Group) -> Bool {
            groups.append(group)
            return !exchange(&isBusy, with: true)
        }

        /// Removes the groups of the next batch: at least one, unless the queue is empty.
        mutating func removeBatch() -> [Group] {
            var (bytes, records) = (0, 0)
            let end = groups.indices.first { index in
                bytes += groups[index].bytes
                records += groups[index].records.count
                return index > 0 && (bytes > ClientLimits.batchBytesMax || records > ClientLimits.batchRecordsMax)
            }
            guard let end else { return exchange(&groups, with: []) }
            defer { groups.removeFirst(end) }
            return Array(groups[..<end])
        }
    }

    private struct State {
        var queues: [PartitionID: Queue] = [:]
        var waitingBytes = 0
        /// Where records without a key go at present, by topic.
        var sticky: [TopicID: UInt32] = [:]
        var numbers = ProducerNumbers()
    }

    private let engine: RouterEngine
    private let directory: TopicDirectory
    private let executor: LoopExecutor
    private let state = Mutex(State())

    init(engine: RouterEngine, directory: TopicDirectory, executor: LoopExecutor) {
        self.executor = executor
        self.engine = engine
        self.directory = directory
    }

    /// See `StormoClient.publishEach`; `configuration` is that of a topic made on first use, nil for topics that must exist.
    func publish(
        _ topic: String, _ records: [Record], creating configuration: TopicConfiguration?
    ) async -> PublishOutcome {
        guard !records.isEmpty else { return PublishOutcome(places: []) }
        let context = Tracing.current
        let records = context?.isSampled == true ? records.map { $0.traced(context) } : records
        var mayRepeat = true
        // Every asynchronous call costs a switch of executors, so the usual publish makes none.
        do throws(ClientError) {
            for record in records { try Self.check(record) }
            let bytes = records.reduce(0) { $0 + $1.encodedCount }
            while true {
                try reserve(bytes)
                let now = NIODeadline.now()
                let deadline = now + .milliseconds(Int64(engine.configuration.publishTimeoutMs))
                let routing =
                    if let recent = directory.recentRouting(topic, at: now), recent.partitions > 0 {
                        recent
                    } else {
                        try await lookUp(topic, for: records, reservedBytes: bytes, creating: configuration)
                    }
                let outcome = await withUnsafeContinuation { continuation in
                    let call = Call(
                        count: records.count, deadline: deadline, trace: context, continuation: continuation)
                    enqueue(call, records, to: topic, routing)
                }
                // What was known was the topic before this one, which is known now.
                guard mayRepeat, let error = outcome.error, error == Self.recreated(topic) else { return outcome }
                mayRepeat = false
            }
        } catch {
            return PublishOutcome(count: records.count, error: error)
        }
    }

    private static func recreated(_ topic: String) -> ClientError {
        .refused(.invalid, "topic '\(topic)' was recreated meanwhile; nothing was published")
    }

    /// Gives the reserved bytes back if it throws.
    private func lookUp(
        _ topic: String, for records: [Record], reservedBytes: Int, creating configuration: TopicConfiguration?
    ) async throws(ClientError) -> TopicDirectory.Routing {
        do throws(ClientError) {
            let isKeyed = records.contains { $0.key != nil }
            guard let found = try await directory.infoForRouting(topic, isKeyed: isKeyed, creating: configuration),
                !found.partitions.isEmpty
            else {
                throw .refused(
                    .unknownTopic,
                    "topic '\(topic)' does not exist\(configuration == nil ? "" : " and could not be made")")
            }
            return (found.id, found.partitions.count)
        } catch {
            state.withLock { $0.waitingBytes -= reservedBytes }
            throw error
        }
    }

    /// Counts a caller's records as waiting, from before the topic is asked for until they are answered.
    private func reserve(_ bytes: Int) throws(ClientError) {
        let hasRoom = state.withLock { state in
            guard state.waitingBytes + bytes <= ClientLimits.publishBytesMax else { return false }
            state.waitingBytes += bytes
            return true
        }
        guard !hasRoom else { return }
        engine.counters.count(.overloaded)
        throw .overloaded("\(ClientLimits.publishBytesMax) bytes of records wait to be published already")
    }

    /// The headers of a dead letter do not count, as far as a batch has room for them.
    static func check(_ record: Record) throws(ClientError) {
        if record.encodedCount > WireLimits.recordBytesMax || record.headers.count > WireLimits.recordHeadersMax,
            record.encodedCount <= WireLimits.storedRecordBytesMax, record.headers.count <= WireLimits.storedHeadersMax,
            DeadLetter(record) != nil
        {
            return try check(DeadLetter.original(of: record))
        }
        guard record.encodedCount <= WireLimits.recordBytesMax else {
            throw .refused(
                .invalid,
                "a record takes \(record.encodedCount) bytes, at most \(WireLimits.recordBytesMax) are allowed")
        }
        guard record.headers.count <= WireLimits.recordHeadersMax else {
            throw .refused(
                .invalid,
                "a record has \(record.headers.count) headers, at most \(WireLimits.recordHeadersMax) are allowed")
        }
        for header in record.headers where header.name.utf8.count > WireLimits.nameBytesMax {
            throw .refused(
                .invalid,
                "a header's name has \(header.name.utf8.count) bytes, at most \(WireLimits.nameBytesMax) are allowed")
        }
    }

    // MARK: Queues

    private func enqueue(_ call: Call, _ records: [Record], to topic: String, _ info: TopicDirectory.Routing) {
        let groups = split(records, call, info)
        let idle = state.withLock { state in
            call.unanswered = groups.count
            var idle: [PartitionID] = []
            for (partition, group) in groups {
                let wasIdle = state.queues[partition, default: Queue()].add(group)
                if wasIdle { idle.append(partition) }
            }
            return idle
        }
        // On behalf of everybody who publishes there, whatever this caller's trace is.
        for partition in idle {
            // Callers that run on the client's loop are answered there, without moving their tasks between cores.
            Task.detached(executorPreference: executor.isCurrent ? executor : nil) {
                await self.drain(topic, partition)
            }
        }
    }

    /// The partition that takes records without a key at present.
    private func stickyPartition(of info: TopicDirectory.Routing) -> UInt32 {
        state.withLock { state in
            // Not the same for all clients: many publish one record and end.
            let partition =
                state.sticky[info.id, default: .random(in: 0...UInt32(Int32.max))] % UInt32(info.partitions)
            state.sticky[info.id] = partition
            return partition
        }
    }

    /// A caller's records by partition, each part within the bounds of a batch.
    private func split(_ records: [Record], _ call: Call, _ info: TopicDirectory.Routing) -> [(PartitionID, Group)] {
        let keyless = records.contains { $0.key == nil } ? stickyPartition(of: info) : 0
        func partition(of record: Record) -> PartitionID {
            let index = record.key.map { UInt32(XXH64.hash($0) % UInt64(info.partitions)) } ?? keyless
            return PartitionID(topic: info.id, index: index)
        }
        // The usual publish has one record, and needs neither a dictionary nor a copy.
        if records.count == 1, let record = records.first {
            let group = Group(
                call: call, records: records, places: Self.firstPlace, bytes: record.encodedCount,
                isKeyless: record.key == nil)
            return [(partition(of: record), group)]
        }
        var groups: [(PartitionID, Group)] = []
        var last: [UInt32: Int] = [:]
        for (place, record) in records.enumerated() {
            let partition = partition(of: record)
            let bytes = record.encodedCount
            var index = last[partition.index]
            if let at = index,
                groups[at].1.bytes + bytes > ClientLimits.batchBytesMax
                    || groups[at].1.records.count >= ClientLimits.batchRecordsMax
            {
                index = nil
            }
            let at = index ?? groups.count
            if index == nil {
                groups.append((partition, Group(call: call)))
                last[partition.index] = at
            }
            groups[at].1.records.append(record)
            groups[at].1.places.append(place)
            groups[at].1.bytes += bytes
            if record.key == nil { groups[at].1.isKeyless = true }
        }
        return groups
    }

    private static let firstPlace = [0]

    /// Publishes what waits for a partition, batch after batch, until nothing does.
    private func drain(_ topic: String, _ partition: PartitionID) async {
        while let groups = take(partition) {
            let now = NIODeadline.now()
            let late = groups.filter { $0.call.deadline <= now }
            if !late.isEmpty {
                engine.counters.count(.timeouts, UInt64(late.count))
                finish(
                    late, partition,
                    .failure(.overloaded("the records waited too long to be sent to partition \(partition.index)")))
            }
            let inTime = inOrder(late.isEmpty ? groups : groups.filter { $0.call.deadline > now }, partition)
            guard let first = inTime.lazy.map({ $0.call.deadline }).min() else { continue }
            do throws(ClientError) {
                // A batch has one trace: the first that somebody wants recorded.
                let contexts = inTime.compactMap { $0.call.trace }
                let context = contexts.first { $0.isSampled } ?? contexts.first
                let base = try await Tracing.with(context) { () async throws(ClientError) in
                    try await send(inTime, topic, partition, first)
                }
                engine.counters.count(.batches)
                engine.counters.count(.recordsPublished, UInt64(inTime.reduce(0) { $0 + $1.records.count }))
                finish(inTime, partition, .success(base))
            } catch {
                finish(inTime, partition, .failure(error))
            }
        }
    }

    /// The groups that may be sent. Those of a call whose earlier records this partition has not taken end here: sent now,
    /// they would stand before them once the caller publishes these again.
    private func inOrder(_ groups: [Group], _ partition: PartitionID) -> [Group] {
        let overtaking = state.withLock { _ in groups.map { $0.call.failedPartitions.contains(partition.index) } }
        guard overtaking.contains(true) else { return groups }
        finish(
            zip(groups, overtaking).filter(\.1).map(\.0), partition,
            .failure(.overloaded("not sent, since partition \(partition.index) has not taken the records before them")))
        return zip(groups, overtaking).filter { !$1 }.map(\.0)
    }

    /// The groups of the next batch; nil when none wait, and then the partition is idle.
    private func take(_ partition: PartitionID) -> [Group]? {
        state.withLock { state in
            guard let groups = state.queues[partition]?.removeBatch(), !groups.isEmpty else {
                state.queues[partition] = nil
                return nil
            }
            // The batch leaves: records without a key go to the next partition now.
            if groups.contains(where: \.isKeyless) { state.sticky[partition.topic] = partition.index + 1 }
            return groups
        }
    }

    private func finish(_ groups: [Group], _ partition: PartitionID, _ result: Result<Offset, ClientError>) {
        let done: [Call] = state.withLock { state in
            var done: [Call] = []
            var offset: Offset = if case .success(let base) = result { base } else { 0 }
            for group in groups {
                state.waitingBytes -= group.bytes
                let call = group.call
                switch result {
                case .success:
                    for place in group.places {
                        call.positions[place] = RecordPosition(partition: partition.index, offset: offset)
                        offset += 1
                    }
                case .failure(let error):
                    call.failures.append(PublishOutcome.Failure(records: group.places, error: error))
                    call.failedPartitions.insert(partition.index)
                }
                call.unanswered -= 1
                if call.unanswered == 0 { done.append(call) }
            }
            return done
        }
        for call in done {
            call.continuation.resume(returning: PublishOutcome(places: call.positions, failures: call.failures))
        }
    }

    // MARK: Sending

    /// See `StormoClient.publishOnce`.
    func publishOnce(
        _ topic: String, _ records: [Record], producerID: UInt64, within window: WriteWindow? = nil,
        firstSentMs: UInt64? = nil
    ) async
        -> PublishOutcome
    {
        guard !records.isEmpty else { return PublishOutcome(places: []) }
        let routing: TopicDirectory.Routing
        do throws(ClientError) {
            for record in records { try Self.check(record) }
            if let recent = directory.recentRouting(topic, at: .now()), recent.partitions > 0 {
                routing = recent
            } else {
                // Records without a key are routed by the producer's number, which makes it their key.
                guard let found = try await directory.infoForRouting(topic, isKeyed: true, creating: nil),
                    !found.partitions.isEmpty
                else { throw .refused(.unknownTopic, "topic '\(topic)' does not exist") }
                routing = (found.id, found.partitions.count)
            }
        } catch { return PublishOutcome(count: records.count, error: error) }
        let routes = LostPublish.routes(of: records, producerID: producerID, partitions: routing.partitions)
        let parts = await pipelined(routes, inFlightMax: routes.count) { route in
            let partition = PartitionID(topic: routing.id, index: route.partition)
            return await self.part(of: records, route.records, topic, partition, producerID, window, firstSentMs)
        }
        var positions = Array(repeating: RecordPosition(partition: 0, offset: 0), count: records.count)
        var failures: [PublishOutcome.Failure] = []
        for part in parts {
            switch part.result {
            case .success(let base):
                for (index, place) in part.places.enumerated() {
                    positions[place] = RecordPosition(partition: part.partition, offset: base + Offset(index))
                }
            case .failure(.refused(.sequenceGap, _)) where window != nil:
                failures.append(
                    .init(records: part.places, error: .outcomeUnknown("a retry has overtaken this attempt")))
            case .failure(let error): failures.append(.init(records: part.places, error: error))
            }
        }
        return PublishOutcome(places: positions, failures: failures)
    }

    /// What became of the records for one partition.
    private struct Part {
        let partition: UInt32
        let places: [Int]
        let result: Result<Offset, ClientError>
    }

    private func part(
        of records: [Record], _ places: [Int], _ topic: String, _ partition: PartitionID, _ producerID: UInt64,
        _ window: WriteWindow?, _ firstSentMs: UInt64?
    ) async -> Part {
        let result: Result<Offset, ClientError>
        do throws(ClientError) {
            let batch = try Self.batch(places.map { records[$0] }, producerID: producerID, sequence: 0)
            result = .success(try await append(batch, topic, partition, within: window, firstSentMs: firstSentMs))
        } catch { result = .failure(error) }
        return Part(partition: partition.index, places: places, result: result)
    }

    /// Appends a batch that has its producer's number, and returns the offset of its first record.
    func append(
        _ batch: RecordBatch, _ topic: String, _ partition: PartitionID, within window: WriteWindow? = nil,
        firstSentMs: UInt64? = nil
    )
        async throws(ClientError) -> Offset
    {
        let timeoutMs = window == nil ? engine.configuration.publishTimeoutMs : engine.configuration.operationTimeoutMs
        let deadline = NIODeadline.now() + .milliseconds(Int64(timeoutMs))
        return try await deliver(
            batch, topic, partition, deadline: deadline, refusalDeadline: deadline, window: window,
            firstSentMs: firstSentMs)
    }

    /// Publishes the groups as this client's next batch of the partition, and returns the offset of its first record.
    private func send(
        _ groups: [Group], _ topic: String, _ partition: PartitionID, _ deadline: NIODeadline
    ) async throws(ClientError) -> Offset {
        let records = groups.flatMap(\.records)
        // Records that were certainly not stored return to the caller after the timeout of any other operation.
        let refusalDeadline = NIODeadline.now() + .milliseconds(Int64(engine.configuration.operationTimeoutMs))
        func sendNumbered() async throws(ClientError) -> Offset {
            let number = state.withLock { $0.numbers.number(for: partition) }
            let batch = try Self.batch(records, producerID: number.producerID, sequence: number.sequence)
            do throws(ClientError) {
                let base = try await deliver(
                    batch, topic, partition, deadline: deadline, refusalDeadline: refusalDeadline)
                state.withLock { $0.numbers.taken(number, count: records.count, in: partition) }
                return base
            } catch {
                // The log may hold this number, and would drop other records under it as duplicates.
                if error.isOutcomeUnknown { state.withLock { $0.numbers.forget(partition) } }
                throw error
            }
        }
        do throws(ClientError) { return try await sendNumbered() } catch {
            guard case .refused(.sequenceGap, _) = error else { throw error }
            // The log has forgotten this producer, or it never knew it: a new one begins.
            state.withLock { $0.numbers.forget(partition) }
            return try await sendNumbered()
        }
    }

    private static func batch(
        _ records: [Record], producerID: UInt64, sequence: UInt64
    ) throws(ClientError) -> RecordBatch {
        do { return try RecordBatch(records: records, producerID: producerID, sequence: sequence) } catch {
            throw .refused(.invalid, "\(error)")
        }
    }

    /// Sends a batch until it is acknowledged; its number makes the log store it once. Temporary refusals are retried until
    /// `refusalDeadline`. Once the batch may be in the log, retries go on until `deadline`, and a failure is `outcomeUnknown`.
    private func deliver(
        _ batch: RecordBatch, _ topic: String, _ partition: PartitionID, deadline: NIODeadline,
        refusalDeadline: NIODeadline, window: WriteWindow? = nil, firstSentMs: UInt64? = nil
    ) async throws(ClientError) -> Offset {
        let request = Message.produce(Produce(partition: partition, batch: batch))
        var doubt: ClientError?
        var pause = RetryPause(deadline: deadline)
        var search =
            batch.sequence == 0
            ? BatchSearch(for: batch.producerID, in: partition, sinceMs: earliestAppendMs(firstSentMs)) : nil
        while true {
            do throws(ClientError) {
                if doubt != nil || firstSentMs != nil {
                    let nowMs = engine.clock.now().milliseconds
                    let found = try await search?.run(nowMs: nowMs) { [pause] question throws(ClientError) in
                        guard NIODeadline.now() < deadline else {
                            throw .outcomeUnknown("partition \(partition.index) could not be searched in time")
                        }
                        return try await attempt(question, topic, partition, pause, nil)
                    }
                    if let found {
                        guard found.count == batch.count else {
                            throw .refused(.sequenceGap, "another batch has this producer id")
                        }
                        return found.baseOffset
                    }
                }
                guard case .produced(let answer) = try await attempt(request, topic, partition, pause, window) else {
                    throw Router.unexpectedAnswer
                }
                return answer.baseOffset
            } catch {
                switch error {
                case .outcomeUnknown:
                    doubt = error
                    engine.counters.count(.publishRetries)
                case .overloaded, .noQuorum: break
                default: guard error.asksForPrimary else { throw doubt ?? error }
                }
                guard doubt != nil || NIODeadline.now() < refusalDeadline else { throw error }
                do throws(ClientError) {
                    try await pause.wait(orThrow: error, forPrimary: error.missesPrimary)
                } catch { throw doubt ?? error }
            }
        }
    }

    /// The earliest time that a primary's clock can show when it appends a batch sent at `sentMs`, or now.
    private func earliestAppendMs(_ sentMs: UInt64?) -> UInt64 {
        let sentMs = sentMs ?? engine.clock.now().milliseconds
        return sentMs - min(sentMs, 2 * engine.timing.clockDriftMaxMs)
    }

    /// Sends a request to the primary as it is known now.
    private func attempt(
        _ request: Message, _ topic: String, _ partition: PartitionID, _ pause: RetryPause, _ window: WriteWindow?
    ) async throws(ClientError) -> Message {
        guard let info = try await directory.info(topic) else {
            // Not all nodes hear of a new topic at the same moment.
            throw .refused(.unknownTopic, "topic '\(topic)' is gone; nothing was published")
        }
        guard info.id == partition.topic, Int(partition.index) < info.partitions.count else {
            throw Self.recreated(topic)
        }
        let primary = info.partitions[Int(partition.index)].primary
        do throws(ClientError) {
            guard primary != .none else {
                throw .refused(
                    .notPrimary, "partition \(partition.index) of topic '\(topic)' has no primary at present")
            }
            return try await engine.send(
                request, to: .primary(primary), safety: .once,
                timeoutMs: min(pause.leftMs, engine.configuration.operationTimeoutMs), within: window)
        } catch {
            // A silent primary may have a successor by now: it is asked for again. One that is busy is the primary still.
            if case .overloaded = error { throw error }
            if error.isOutcomeUnknown || error.asksForPrimary || error.lacksQuorum { directory.forget(info) }
            throw error
        }
    }
}
