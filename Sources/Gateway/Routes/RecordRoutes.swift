import Claims
import HTTPTypes
import JSON
import StormoClient
import Wire
import WireTransport

/// Records of the table *Topics*: published, read and followed.
struct RecordRoutes {
    /// With the header of a trace, more records than this might not fit into one batch.
    private static let tracedRecordsMax = 10_000

    let services: GatewayServices

    var routes: [Route] {
        [
            Route(
                .post, "/topics/{topic}/records", .client,
                Operation.publishRecords.quick.checkedByHandler.carryingValues(1),
                touches: .path(.publish, .topic, "topic"), publish),
            Route(
                .get, "/topics/{topic}/records", .client, .readRecords(limits), touches: .path(.read, .topic, "topic"),
                read),
            Route(
                .get, "/topics/{topic}/stream", .client, .followTopic, touches: .path(.read, .topic, "topic"), stream),
        ]
    }

    private var limits: GatewayLimits { services.configuration.limits }

    private func publish(_ call: Call) async throws -> Response {
        let topic = try TopicRoutes.name(call)
        try services.context.refuseWrite(toTopic: topic)
        let (records, delayed) = try RecordDocument.records(
            of: call, limits: limits, nowMs: services.client.timeOfDayMs)
        // A replay publishes a dead letter to the topic that its header names, with an administrator's rights.
        for origin in records.lazy.compactMap(DeadLetter.init).map(\.topic) {
            try call.identity.require(.publish, .topic, origin)
            try services.context.refuseWrite(toTopic: origin)
        }
        // An id replaces the waiting record that has it, which may be another client's.
        if delayed.values.contains(where: { $0.id != nil }) { try call.identity.require(.write, .topic, topic) }
        if let attempt = call.attempt, let record = delayed.values.first {
            let (id, isAlone) = (attempt.id, records.count == 1)
            guard id.isNamed, isAlone,
                let named = NamedDelay(record, in: topic, named: id.producerID(of: call.identity), within: id.window)
            else { throw Problem.notPlainWrite }
            return try await store(named, attempt)
        }
        guard delayed.isEmpty else { return try await publish(records, delaying: delayed, to: topic, call) }
        let outcome = try await append(records, to: topic, call)
        if let error = outcome.error { throw Self.problem(error, outcome) }
        let positions = try outcome.positions()
        return Response(version: nil, capacity: 32 + positions.count * 40) {
            $0.positions("offsets", positions)
        }
    }

    private func append(_ records: [Record], to topic: String, _ call: Call) async throws -> PublishOutcome {
        let client = services.client
        let (attempts, trace) = (services.firstAttempts, call.record.trace.context)
        var records =
            trace.isSampled && records.count <= Self.tracedRecordsMax ? records.map { $0.traced(trace) } : records
        if let withKey = services.recordKeys[topic] { records = records.map(withKey) }
        switch (call.attempt, call.idempotencyNumber) {
        case (nil, nil): return await client.publishEach(toExisting: topic, records)
        case (nil, let number?):
            guard let since = call.resumption?.since else {
                return await client.publishOnce(topic, records, producerID: number)
            }
            return await client.publishAgain(topic, records, producerID: number, firstSentMs: since.time.milliseconds)
        case (.first(let id)?, _):
            let number = attempts.begin(id, of: call.identity, Self.entries(records, in: topic))
            let outcome = await client.publish(
                topic, records, producerID: id.producerID(of: call.identity), within: id.window)
            attempts.finish(number, outcome.fates.map { AttemptResult($0) })
            return outcome
        case (.recall(let id)?, _):
            let results = try await attempts.results(of: id, by: call.identity, Self.entries(records, in: topic))
            return PublishOutcome(
                places: try results.map { result in
                    guard case .appended(let position) = result else { throw Problem.resultNotRemembered }
                    return position
                })
        case (.retry(let id)?, _):
            guard id.rank == nil || records.count == 1 else {
                throw Problem.invalidBody([
                    FieldError(field: "records", detail: "the write id is that of one record, found \(records.count)")
                ])
            }
            let memory = try await services.context.memory.reservePage(for: call)
            defer { memory.release() }
            return try await client.retryPublish(
                topic, records, producerID: id.producerID(of: call.identity), rank: id.rank, after: id.window)
        }
    }

    private static func entries(_ records: [Record], in topic: String) -> [AttemptEntry] {
        let topicHash = XXH64.hash(Array(topic.utf8))
        return records.map { AttemptEntry($0, topicHash: topicHash) }
    }

    private func store(_ record: NamedDelay, _ attempt: WriteAttempt) async throws -> Response {
        let scheduled =
            switch attempt {
            case .first: try await record.store(by: services.client)
            case .retry: try await record.retry(by: services.client)
            case .recall: throw Problem.resultNotRemembered
            }
        return .object(capacity: 112) {
            $0.name("offsets")
            $0.array { $0.object { $0.idAndTime(of: scheduled) } }
        }
    }

    /// Stores the delayed records first, so that their refusal leaves nothing behind.
    private func publish(_ records: [Record], delaying delayed: [Int: DelayedRecord], to topic: String, _ call: Call)
        async throws -> Response
    {
        let later = await services.client.publishEach(
            topic, delayed: records.indices.compactMap { delayed[$0] },
            idempotencyKey: call.idempotencyNumber.map(Hex.fixed))
        let rest = records.indices.filter { delayed[$0] == nil }.map { records[$0] }
        let now =
            try rest.isEmpty || later.error != nil ? PublishOutcome(places: []) : await append(rest, to: topic, call)
        let offsets: @Sendable (inout JSONWriter) -> Void = { writer in
            var (stored, fates) = (later.stored[...], now.fates[...])
            var doubts = repeatElement(PublishOutcome.Fate.unknown, count: later.unknownCount).makeIterator()
            writer.name("offsets")
            writer.array {
                for index in records.indices {
                    if delayed[index] == nil {
                        $0.fate(fates.popFirst() ?? .absent)
                    } else if let scheduled = stored.popFirst() {
                        $0.object { $0.idAndTime(of: scheduled) }
                    } else {
                        $0.fate(doubts.next() ?? .absent)
                    }
                }
            }
        }
        let error =
            later.error
            ?? now.error.map { .outcomeUnknown("the delayed records are stored, but not all others (\($0))") }
        guard let error else { return Response.object(capacity: 32 + records.count * 80) { offsets(&$0) } }
        var problem = Self.problem(error, now)
        if error.isOutcomeUnknown { problem.members = offsets }
        throw problem
    }

    /// Why not all records are in the topic; with the outcome of each, unless all can be published again.
    static func problem(_ error: ClientError, _ outcome: PublishOutcome) -> Problem {
        var problem = Problem(error)
        guard case .outcomeUnknown(let detail) = error else { return problem }
        let fates = outcome.fates
        problem.detail = "\(detail); publish only those again that are null in \"offsets\""
        problem.members = { $0.fates("offsets", fates) }
        return problem
    }

    // MARK: Reading

    private func read(_ call: Call) async throws -> Response {
        let topic = try TopicRoutes.name(call)
        guard let partition = try call.query.integer("partition", in: 0...WireLimits.partitionsMax - 1) else {
            throw Problem.invalidParameter("partition", "is missing; expected the partition's index, from 0")
        }
        let offset = try call.query.integer("offset", in: 0...Int.max)
        let time = try call.query.moment("time")
        if offset != nil, time != nil {
            throw Problem.invalidParameter("time", "stands in place of offset, not beside it")
        }
        let limit = try call.query.integer("limit", in: 1...limits.pageMax) ?? limits.pageDefault
        let waitMs = try call.query.integer("wait_ms", in: 0...Int(Fetch.waitMsMax)) ?? 0
        // A request that waits would hold its page for long, and mostly in vain.
        let slot =
            waitMs > 0
            ? try services.context.waits.acquire(for: call) : try await services.context.memory.reservePage(for: call)
        defer { slot.release() }
        let place = Place(client: services.client, topic: topic, partition: UInt32(partition))
        var from: Offset
        if let offset {
            from = Offset(offset)
        } else {
            from = try await place.find(time.map { .time(UInt64(max(0, $0))) } ?? .earliest)
        }
        let untilMs = Int64(SystemClock.monotonicMs) + Int64(waitMs)
        while true {
            // In short waits, so that a gateway that shuts down does not hold on to the request.
            let leftMs = max(0, untilMs - Int64(SystemClock.monotonicMs))
            let fetched = try await place.fetch(from, waitMs: UInt32(min(leftMs, Int64(limits.watchPauseMs))))
            let isAtEnd = fetched.nextOffset == from
            if !fetched.records.isEmpty || (isAtEnd && (leftMs == 0 || services.isDraining)) {
                return page(fetched, limit)
            }
            // Compaction may have left nothing of what was fetched.
            from = fetched.nextOffset
        }
    }

    private func page(_ fetched: FetchedRecords, _ limit: Int) -> Response {
        let records = fetched.records.prefix(limit)
        var next = fetched.nextOffset
        if records.count < fetched.records.count, let last = records.last { next = last.position.offset + 1 }
        let bytes = records.reduce(0) { $0 + $1.record.value.count + 256 }
        return Response.object(capacity: 64 + bytes) {
            $0.name("records")
            $0.array { for record in records { RecordDocument.write(record, to: &$0) } }
            $0.member("next_offset", next)
        }
    }

    /// One partition, with what a caller over HTTP learns when records are gone.
    private struct Place {
        let client: StormoClient
        let topic: String
        let partition: UInt32

        func find(_ query: OffsetQuery) async throws(ClientError) -> Offset {
            try await client.find(topic, partition: partition, query).offset
        }

        func fetch(_ offset: Offset, waitMs: UInt32) async throws -> FetchedRecords {
            do throws(ClientError) {
                let fetched = try await client.fetch(topic, partition: partition, offset: offset, waitMs: waitMs)
                // What a reader has seen stays below the end, unless the topic was made again or a primary was elected
                // without it.
                guard offset <= fetched.highWatermark else {
                    throw .refused(
                        .offsetOutOfRange,
                        "offset \(offset) is beyond the end of partition \(partition), \(fetched.highWatermark): the topic may have been deleted and created again; read on from first_offset"
                    )
                }
                return fetched
            } catch {
                guard case .refused(.offsetOutOfRange, _) = error else { throw error }
                var problem = Problem(error)
                let first = try await find(.earliest)
                problem.members = { $0.member("first_offset", first) }
                throw problem
            }
        }
    }

    // MARK: Following

    private enum Start: String, CaseIterable {
        case latest, earliest
    }

    private func stream(_ call: Call) async throws -> Response {
        let topic = try TopicRoutes.name(call)
        let start = try call.query.word("from", Start.self) ?? .latest
        let key = call.query["key"].map { Array($0.utf8) }
        guard key?.isEmpty != true else { throw Problem.invalidParameter("key", "expected at least 1 byte") }
        return try await services.topicStreams.response(
            to: call, topic: topic, filter: key.map(StreamFilter.key) ?? .all, fromEarliest: start == .earliest)
    }
}
