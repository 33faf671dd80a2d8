import HTTPTypes
import JSON
import StormoClient
import Wire

/// The reads that find a record and explain where it is: searches, a message's state, workers, a queue's history, and locks.
struct InspectionRoutes {
    let services: GatewayServices

    var routes: [Route] {
        let queue = Resources.path(.view, .queue, "name")
        return [
            Route(
                .get, "/topics/{topic}/search", .client, .searchRecords(limits), touches: .path(.read, .topic, "topic"),
                search),
            Route(.get, "/queues/{name}/messages/{id}", .client, .readMessage, touches: queue, message),
            Route(.get, "/queues/{name}/workers", .client, .listWorkers, touches: queue, workers),
            Route(.get, "/queues/{name}/history", .client, .readQueueHistory, touches: queue, history),
            Route(.get, "/locks", .client, .listLocks(limits), touches: .filtered(.lock), locks),
        ]
    }

    private var limits: GatewayLimits { services.configuration.limits }
    private var client: StormoClient { services.client }
    private var desk: AttendanceDesk { services.context.attendance }

    // MARK: Records

    private func search(_ call: Call) async throws -> Response {
        let (name, filter) = (try TopicRoutes.name(call), try RecordFilter(call.query))
        let limit = try call.query.integer("limit", in: 1...limits.pageMax) ?? limits.pageDefault
        let sinceMs = try call.query.moment("since")
        let beforeMs = try call.query.moment("before")
        guard let topic = try await client.surveyTopic(name)?.topic else { throw TopicRoutes.unknown(name) }
        var cursor: RecordSearch.Cursor?
        if let text = call.query["cursor"], !text.isEmpty {
            cursor = RecordSearch.Cursor(text)
            guard cursor?.belongs(to: topic) == true else {
                throw Problem.invalidParameter("cursor", "expected the next_cursor of a search of this topic")
            }
        }
        let memory = try await services.context.memory.reservePage(for: call)
        defer { memory.release() }
        var search = RecordSearch(topic, client: client, key: filter.key, from: cursor)
        if let sinceMs { await search.exclude(beforeMs: UInt64(max(0, sinceMs))) }
        if let beforeMs, cursor == nil { await search.exclude(fromMs: UInt64(max(0, beforeMs))) }
        await call.waiting(atMostMs: Int(RecordSearch.stepMs)) {
            await search.run(limit: limit, pacer: filter.isEmpty ? nil : services.searchPacer, where: filter.matches)
        }
        var times = RecordDocument.Timestamps()
        return Response.object {
            $0.name("items")
            $0.array { writer in
                for match in search.matches {
                    writer.object {
                        $0.member("id", match.position.messageID)
                        $0.time("published_at", match.appendedMs)
                        RecordDocument.writeMembers(of: match.record, at: match.position, &times, to: &$0)
                    }
                }
            }
            $0.member("next_cursor", search.next?.description)
            $0.member("searched", search.searched)
            $0.member("remaining", search.remaining)
            $0.skipped(search.skipped)
        }
    }

    // MARK: Queues

    private func message(_ call: Call) async throws -> Response {
        let (name, id) = (try QueueRoutes.name(call), call.parameter("id"))
        guard let position = RecordPosition(messageID: id) else {
            throw Problem.invalidParameter("id", "expected PARTITION@OFFSET, such as 3@120, found \"\(id.prefix(64))\"")
        }
        let memory = try await services.context.memory.reservePage(for: call)
        defer { memory.release() }
        guard let report = try await client.report(on: position, in: name) else {
            throw Problem.notFound("message", "the topic of queue '\(name)' has no record \(position.messageID)")
        }
        var holder: Attendee?
        if report.state == .inFlight, let attempt = report.attempt {
            let holding = Attendance.Holding(position: position, attempt: attempt)
            holder = try await workers(of: name).first { $0.client.holdings.contains(holding) }
        }
        // A grant for the queue opens only the records that the queue still has.
        let isPast = report.state == .settled || report.state == .beforeStart
        let record = !isPast || call.identity.may(.read, .topic, report.topic) ? report.record : nil
        var times = RecordDocument.Timestamps()
        return Response.object {
            $0.members(of: report, heldBy: holder)
            if let record { RecordDocument.writeMembers(of: record, at: position, &times, to: &$0) }
        }
    }

    private func workers(of queue: String) async throws -> [Attendee] {
        Attendee.all(in: desk.reports(on: .queue(queue), among: try await client.attendance(of: .queue(queue))))
    }

    private func workers(_ call: Call) async throws -> Response {
        let name = try await existingQueue(call)
        let workers = try await self.workers(of: name)
        // A report may be ten seconds older than the queue's state.
        let partitions = Set(workers.flatMap(\.client.holdings).map(\.position.partition))
        let leases = try await client.leases(in: name, partitions: partitions.sorted())
        return Response.object {
            $0.name("items")
            $0.array { writer in
                for worker in workers {
                    let held = worker.client.holdings.filter(leases.contains).map(\.position)
                        .sorted { ($0.partition, $0.offset) < ($1.partition, $1.offset) }
                    writer.object {
                        $0.members(of: worker)
                        $0.member("waiting", worker.client.waiting)
                        $0.time("seen_at", worker.client.seenMs)
                        $0.strings("messages", held.map(\.messageID))
                    }
                }
            }
            $0.member("complete", desk.isComplete)
        }
    }

    private func history(_ call: Call) async throws -> Response {
        let samples = services.queueHistories.samples(of: try await existingQueue(call))
        return Response.object(capacity: 64 + samples.count * 128) {
            $0.member("interval_ms", QueueHistories.intervalMs)
            $0.name("samples")
            $0.array { writer in
                for sample in samples {
                    writer.object {
                        $0.time("time", sample.timeMs)
                        $0.member("ready", sample.ready)
                        $0.member("in_flight", sample.inFlight)
                        $0.member("delayed", sample.delayed)
                        $0.member("settled", sample.settled)
                        $0.member("dead", sample.dead)
                    }
                }
            }
        }
    }

    private func existingQueue(_ call: Call) async throws -> String {
        let name = try QueueRoutes.name(call)
        guard try await client.queueDescription(name) != nil else { throw QueueError.unknownQueue(name) }
        return name
    }

    // MARK: Locks

    private func locks(_ call: Call) async throws -> Response {
        let limit = try call.query.integer("limit", in: 1...limits.pageMax) ?? limits.pageDefault
        let prefix = Array((call.query["prefix"] ?? "").utf8)
        guard prefix.count <= StormoClient.lockNameBytesMax else {
            throw Problem.invalidParameter("prefix", "expected at most \(StormoClient.lockNameBytesMax) bytes")
        }
        let (list, base) = (PageCursor.List("locks"), SystemKeys.lock.prefix)
        let after = try PageCursor.place(list, in: call.query).map { Array((base + $0).prefix(WireLimits.keyBytesMax)) }
        let patterns = call.identity.readable(.lock, under: prefix)
        let page = try await client.scan(patterns, base: base, after: after ?? [], limit: limit)
        let reports = page.items.isEmpty ? [] : try await client.attendanceOfLocks()
        return Response.object {
            $0.name("items")
            $0.array { writer in
                for item in page.items {
                    guard let lock = HeldLock(VersionedValue(item.cell)) else { continue }
                    let name = String(decoding: item.key.bytes.dropFirst(base.count), as: UTF8.self)
                    let waiters = Attendee.all(in: desk.reports(on: .lock(name), among: reports))
                    writer.object {
                        $0.member("name", name)
                        $0.member("owner", lock.owner)
                        $0.time("expires_at", lock.expiryMs)
                        $0.name("waiters")
                        $0.array { list in
                            for waiter in waiters { list.object { $0.members(of: waiter) } }
                        }
                    }
                }
            }
            $0.member("next_cursor", page.resumeAfter.map { PageCursor.text(list, Array($0.dropFirst(base.count))) })
        }
    }
}

/// A client with the gateway that reports it.
private struct Attendee {
    let gateway: String
    let client: Attendance.Client

    static func all(in reports: [Attendance]) -> [Attendee] {
        reports.flatMap { report in report.clients.map { Attendee(gateway: report.gateway, client: $0) } }
            .sorted {
                ($0.client.name, $0.client.address, $0.gateway) < ($1.client.name, $1.client.address, $1.gateway)
            }
    }
}

extension JSONWriter {
    /// Writes the member that lists the partitions which could not be read.
    mutating func skipped(_ partitions: [(partition: UInt32, reason: String)]) {
        name("skipped")
        array { writer in
            for (partition, reason) in partitions {
                writer.object {
                    $0.member("partition", partition)
                    $0.member("reason", reason)
                }
            }
        }
    }

    fileprivate mutating func time(_ name: String, _ ms: UInt64?) {
        member(name, ms.map { Timestamp.rfc3339(milliseconds: $0) })
    }

    fileprivate mutating func members(of attendee: Attendee) {
        member("name", attendee.client.name)
        member("address", attendee.client.address)
        member("gateway", attendee.gateway)
    }

    fileprivate mutating func members(of report: MessageReport, heldBy holder: Attendee?) {
        member("id", report.position.messageID)
        member("topic", report.topic)
        member("state", report.state.rawValue)
        member("attempt", report.attempt)
        time("published_at", report.publishedMs)
        switch report.state {
        case .inFlight:
            time("delivered_at", report.deliveredMs)
            time("deadline", report.dueMs)
            name("worker")
            if let holder { object { $0.members(of: holder) } } else { null() }
        case .delayed: time("deliver_at", report.dueMs)
        case .ready: member("records_ahead", report.recordsAhead)
        case .blocked: member("waits_for", report.predecessor?.messageID)
        case .settled:
            member("dead_letter_unknown", report.isLetterUnknown)
            member("outcome", report.outcome.rawValue)
            if let ms = report.droppedMs { time("dropped_at", ms) }
        case .dying, .lost, .dead, .beforeStart: break
        }
        if let reason = report.reason { member("reason", reason) }
        if let letter = report.letter {
            name("dead_letter")
            object {
                $0.member("topic", letter.topic)
                $0.member("id", letter.position.messageID)
                $0.time("dead_at", letter.storedMs)
                $0.member("open", letter.isOpen)
            }
        }
    }
}
