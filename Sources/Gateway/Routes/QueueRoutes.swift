import HTTPTypes
import JSON
import QueueCore
import StormoClient
import Wire

/// Creates, shows, changes and deletes work queues, and looks after their dead letters. `QueueMessageRoutes` serves their workers.
struct QueueRoutes {
    /// The state that can be peeked at beside those of `QueuePage.State`.
    static let readyState = "ready"
    static let copiedState = "copied"

    let services: GatewayServices

    var routes: [Route] {
        let (view, manage) = (Resources.path(.view, .queue, "name"), Resources.path(.manage, .queue, "name"))
        return [
            Route(.get, "/queues", .client, .listQueues(limits), touches: .filtered(.queue), list),
            Route(.get, "/queues/{name}", .client, .readQueue, touches: view, describe),
            Route(.put, "/queues/{name}", .operator, .putQueue, touches: manage, put),
            Route(.patch, "/queues/{name}", .operator, .patchQueue, touches: manage, patch),
            Route(.delete, "/queues/{name}", .operator, .deleteQueue, touches: manage, delete),
            Route(.post, "/queues/{name}/purge", .operator, .purgeQueue, touches: manage, purge),
            Route(.post, "/queues/{name}/seek", .operator, .seekQueue, touches: manage, seek),
            Route(.get, "/queues/{name}/messages", .client, .peekMessages(limits), touches: view, peek),
            Route(.post, "/queues/{name}/redrive", .operator, .redriveMessages, touches: manage) {
                try await close($0, by: .redrive)
            },
            Route(.post, "/queues/{name}/discard", .operator, .discardMessages, touches: manage) {
                try await close($0, by: .discard)
            },
        ]
    }

    private var limits: GatewayLimits { services.configuration.limits }

    private func list(_ call: Call) async throws -> Response {
        let limit = try call.query.integer("limit", in: 1...limits.pageMax) ?? limits.pageDefault
        let after = String(decoding: try PageCursor.place(.queues, in: call.query) ?? [], as: UTF8.self)
        let named = try await queues(ofTopic: call.query["topic"], for: call.identity)
        let rest = try await services.client.queues(after: after, limit: limit + 1) {
            named?.contains($0) ?? call.identity.may(.view, .queue, $0)
        }
        let last = rest.count > limit ? rest[limit - 1] : nil
        return Response.object {
            $0.name("items")
            $0.queues(rest.prefix(limit))
            $0.member("next_cursor", last.map { PageCursor.text(.queues, Array($0.name.utf8)) })
        }
    }

    /// Returns the names of a topic's queues that the client may see; nil without a topic.
    private func queues(ofTopic topic: String?, for identity: Identity) async throws -> Set<String>? {
        guard let topic else { return nil }
        let all = try await services.client.queueConfigurations(limit: .max) { identity.may(.view, .queue, $0) }
        return Set(all.filter { $0.configuration.topic == topic }.map(\.name))
    }

    private func describe(_ call: Call) async throws -> Response {
        let name = try Self.name(call)
        guard let queue = try await services.client.queue(name) else { throw QueueError.unknownQueue(name) }
        return Response.object { $0.members(of: queue) }
    }

    private func put(_ call: Call) async throws -> Response {
        let name = try Self.name(call)
        let body = try call.fields()
        var configuration = QueueConfiguration(topic: body["topic"].text)
        Self.apply(body, to: &configuration)
        let start = body.given("from")?.place ?? .earliest
        // A queue reads its topic and writes its dead letters on behalf of its creator.
        let deadLetters = configuration.deadLetterTopic ?? QueueConfiguration.defaultDeadLetterTopic(of: name)
        try call.identity.require(configuration.ownsTopic ? .write : .read, .topic, configuration.topic)
        try call.identity.require(.write, .topic, deadLetters)
        try services.context.refuseWrite(toTopic: deadLetters)
        if configuration.ownsTopic {
            try services.context.refuseWrite(toTopic: configuration.topic)
        } else if try await services.client.topic(configuration.topic) == nil {
            // The client would create a shared topic, which over HTTP only an administrator may do.
            throw TopicRoutes.unknown(configuration.topic)
        }
        try await call.forbidWritesIfResumed(afterChangeOf: QueueKey.definition(queue: name).key, services.client)
        let quota = PartitionQuota(of: call.identity, in: services.context)
        let isNew = try await quota.admitIfMissing(configuration.topic, partitions: TopicConfiguration().partitions) {
            try await services.client.createQueue(name, topic: configuration.topic, from: start) {
                Self.apply(body, to: &$0)
            }
        }
        var response = try await describe(call)
        if isNew { (response.status, response.headers[.location]) = (.created, "/queues/\(name)") }
        return response
    }

    private func delete(_ call: Call) async throws -> Response {
        try await services.client.deleteQueue(try await authorizeDropping(call))
        return Response(status: .noContent)
    }

    private func purge(_ call: Call) async throws -> Response {
        try await services.client.purgeQueue(try await authorizeDropping(call))
        return Response(status: .noContent)
    }

    private func seek(_ call: Call) async throws -> Response {
        let (name, body) = (try Self.name(call), try call.fields())
        guard let topic = try await services.client.queueDescription(name)?.configuration.topic else {
            throw QueueError.unknownQueue(name)
        }
        // A rewind opens the records from before the queue's start.
        try call.identity.require(.read, .topic, topic)
        let positions = try await services.client.seek(
            queue: name, partition: body.given("partition").map { UInt32($0.whole) }, to: body.seekTarget)
        return Response.object {
            $0.member("topic", topic)
            $0.positions("positions", positions)
        }
    }

    /// Returns the queue of a request that drops its messages. The records of an owned topic go too, which needs its grant.
    private func authorizeDropping(_ call: Call) async throws -> String {
        let name = try Self.name(call)
        if call.identity.grants != nil, let settings = try await services.client.queueDescription(name)?.configuration,
            settings.ownsTopic
        {
            try call.identity.require(.write, .topic, settings.topic)
        }
        return name
    }

    private func patch(_ call: Call) async throws -> Response {
        let (name, body) = (try Self.name(call), try call.fields())
        if let topic = body.given("dead_letter_topic")?.text {
            try call.identity.require(.write, .topic, topic)
            try services.context.refuseWrite(toTopic: topic)
        }
        try await call.forbidWritesIfResumed(afterChangeOf: QueueKey.definition(queue: name).key, services.client)
        try await services.client.alterQueue(name, isPaused: body.given("paused")?.flag) { Self.apply(body, to: &$0) }
        return try await describe(call)
    }

    // MARK: Messages

    private func peek(_ call: Call) async throws -> Response {
        let name = try Self.name(call)
        let word = call.query["state"] ?? ""
        let state = QueuePage.State(rawValue: word)
        guard state != nil || word == Self.readyState || word == Self.copiedState else {
            throw Problem.invalidParameter("state", "expected ready, in_flight, delayed, dead or copied")
        }
        let limit = try call.query.integer("limit", in: 1...limits.pageMax) ?? limits.pageDefault
        let list = PageCursor.List(word)
        let start = try PageCursor.place(list, in: call.query).map {
            if let start = RecordPosition(messageID: String(decoding: $0, as: UTF8.self)) { return start }
            throw Problem.invalidParameter("cursor", "expected the next_cursor of the page before")
        }
        let memory = try await services.context.memory.reservePage(for: call)
        defer { memory.release() }
        let (client, count) = (services.client, min(limit, QueueLimits.batchMax))
        let page: QueuePage
        var skipped: [(partition: UInt32, reason: String)]?
        if let state {
            page = try await client.peek(name, state, from: start, limit: count)
        } else if word == Self.copiedState {
            page = try await QueuePage.copies(of: name, from: start, limit: count, client: client)
        } else {
            let ready = try await ReadyMessages(of: name, from: start, limit: count, client: client)
            (page, skipped) = (ready.page, ready.skipped)
        }
        return Response.object {
            $0.name("items")
            $0.array { writer in
                for item in page.items { writer.object { $0.members(of: item, in: word) } }
            }
            $0.member("next_cursor", page.next.map { PageCursor.text(list, Array($0.messageID.utf8)) })
            if let until = page.until { $0.member("until", until.description) }
            if let skipped { $0.skipped(skipped) }
        }
    }

    private func close(_ call: Call, by action: DeadLetterAction) async throws -> Response {
        let (name, body) = (try Self.name(call), try call.fields())
        let (ids, until) = (
            body.given("ids")?.elements.map(\.text), body.given("until").flatMap { DeadLetterBound($0.text) }
        )
        let closed = try await services.client.closeDeadLetters(of: name, ids: ids, until: until, by: action)
        return Response.object {
            $0.member("count", closed.count)
            $0.member("more", closed.hasMore)
            $0.member("until", closed.until.description)
        }
    }

    // MARK: Reading requests

    /// Returns the queue in a request's path. Throws 422 for an invalid name.
    static func name(_ call: Call) throws(Problem) -> String {
        let name = call.parameter("name")
        if TopicInfo.isName(name), name.utf8.count <= QueueLimits.nameBytesMax { return name }
        let detail = expectedName(bytesMax: QueueLimits.nameBytesMax, found: name)
        throw Problem(
            .unprocessableContent, "invalid_queue", "The queue's name is not valid", detail,
            errors: [FieldError(field: "name", detail: detail)])
    }

    static func expectedName(bytesMax: Int, found: String) -> String {
        "expected 1 to \(bytesMax) letters, digits, '_', '-' or '.' (not dots alone), found \"\(found.prefix(64))\""
    }

    private static func apply(_ body: BodyValue, to settings: inout QueueConfiguration) {
        if let topic = body.given("dead_letter_topic") { settings.deadLetterTopic = topic.text }
        if let wait = body.given("ack_wait_sec") { settings.ackWaitMs = wait.durationMs }
        if let attempts = body.given("max_attempts") { settings.attemptsMax = attempts.whole }
        if let steps = body.given("backoff_sec") { settings.backoffMs = steps.elements.map(\.durationMs) }
        if let ordered = body.given("ordered") { settings.isOrdered = ordered.flag }
        if let owns = body.given("owns_topic") { settings.ownsTopic = owns.flag }
        if body.json["max_run_sec"] != nil { settings.runMsMax = body.given("max_run_sec")?.durationMs }
    }
}

extension PageCursor.List {
    fileprivate static let queues = PageCursor.List("queues")
}

extension JSONWriter {
    /// Writes an array of queues, each with its settings and its backlog.
    mutating func queues(_ queues: some Sequence<QueueInfo>) {
        array { writer in
            for queue in queues { writer.object { $0.members(of: queue) } }
        }
    }

    fileprivate mutating func members(of queue: QueueInfo) {
        let settings = queue.configuration
        member("name", queue.name)
        member("topic", settings.topic)
        member("ack_wait_sec", Double(settings.ackWaitMs) / 1_000)
        member("max_attempts", settings.attemptsMax)
        name("backoff_sec")
        array { for ms in settings.backoffMs { $0.double(Double(ms) / 1_000) } }
        member("ordered", settings.isOrdered)
        member("dead_letter_topic", settings.deadLetterTopic)
        member("ready", queue.ready)
        member("in_flight", queue.inFlight)
        member("delayed", queue.delayed)
        member("dead", queue.dead)
        member("lost", queue.lost)
        member("oldest_ready_age_sec", queue.oldestReadyAgeMs.map { Double($0) / 1_000 })
        member("topic_deleted", queue.isTopicDeleted)
        member("max_run_sec", settings.runMsMax.map { Double($0) / 1_000 })
        member("paused", queue.isPaused)
        member("settled", queue.settled)
        member("dead_open", queue.deadOpen)
        member("owns_topic", settings.ownsTopic)
        if queue.isUnattended { member("unattended", true) }
    }

    fileprivate mutating func members(of item: QueuePage.Item, in list: String) {
        let state = QueuePage.State(rawValue: list)
        member("id", item.id)
        member("state", list)
        member("attempt", item.attempt)
        if let dueMs = item.dueMs {
            member(state == .delayed ? "deliver_at" : "deadline", Timestamp.rfc3339(milliseconds: dueMs))
        }
        if state == .inFlight { member("age_sec", item.ageMs.map { Double($0) / 1_000 }) }
        if let reason = item.reason { member("reason", reason) }
        if let deadMs = item.deadMs { member("dead_at", Timestamp.rfc3339(milliseconds: deadMs)) }
        var times = RecordDocument.Timestamps()
        if let record = item.record { RecordDocument.writeMembers(of: record, at: item.position, &times, to: &self) }
    }
}
