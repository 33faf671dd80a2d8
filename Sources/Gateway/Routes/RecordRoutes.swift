import HTTPTypes
import JSON
import StormoClient
import Wire
import WireTransport

/// Records of the table *Topics*: published, read and followed.
struct RecordRoutes {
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
        guard delayed.isEmpty else { return try await publish(records, delaying: delayed, to: topic, call) }
        let outcome = try await WritePath(services).perform(RecordAppend(records, to: topic, call, services), for: call)
        if let error = outcome.error { throw Self.problem(error, outcome) }
        let positions = try outcome.positions()
        return Response(version: nil, capacity: 32 + positions.count * 40) {
            $0.positions("offsets", positions)
        }
    }

    private func publish(_ records: [Record], delaying delayed: [Int: DelayedRecord], to topic: String, _ call: Call)
        async throws -> Response
    {
        let rest = records.indices.filter { delayed[$0] == nil }.map { records[$0] }
        let append = DelayedAppend(
            delayed: records.indices.compactMap { delayed[$0] }, others: RecordAppend(rest, to: topic, call, services))
        let outcome = try await WritePath(services).perform(append, for: call)
        let offsets: @Sendable (inout JSONWriter) -> Void = { writer in
            var (stored, fates) = (outcome.stored[...], outcome.others.fates[...])
            var doubts = repeatElement(PublishOutcome.Fate.unknown, count: outcome.unknownCount).makeIterator()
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
        guard let error = outcome.error else {
            return Response.object(capacity: 32 + records.count * 80) { offsets(&$0) }
        }
        var problem = Self.problem(error, outcome.others)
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
                try await call.authorizeAgain()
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
