import HTTPTypes
import JSON
import StormoClient
import Wire

/// Creates, shows and deletes work queues. `QueueMessageRoutes` serves their workers.
struct QueueRoutes {
    let services: GatewayServices

    var routes: [Route] {
        [
            Route(.get, "/queues", .client, .listQueues(limits), touches: .filtered(.queue), list),
            Route(.get, "/queues/{name}", .client, .readQueue, touches: .path(.read, .queue, "name"), describe),
            Route(.put, "/queues/{name}", .operator, .putQueue, touches: .path(.write, .queue, "name"), put),
            Route(.delete, "/queues/{name}", .operator, .deleteQueue, touches: .path(.write, .queue, "name"), delete),
        ]
    }

    private var limits: GatewayLimits { services.configuration.limits }

    private func list(_ call: Call) async throws -> Response {
        let limit = try call.query.integer("limit", in: 1...limits.pageMax) ?? limits.pageDefault
        let after = try PageCursor.place(.queues, in: call.query) ?? []
        let rest = try await services.client.queues().filter {
            after.lexicographicallyPrecedes($0.name.utf8) && call.identity.may(.read, .queue, $0.name)
        }
        let last = rest.count > limit ? rest[limit - 1] : nil
        return Response.object {
            $0.name("items")
            $0.queues(rest.prefix(limit))
            $0.member("next_cursor", last.map { PageCursor.text(.queues, Array($0.name.utf8)) })
        }
    }

    private func describe(_ call: Call) async throws -> Response {
        let name = try Self.name(call)
        guard let queue = try await services.client.queue(name) else { throw QueueError.unknownQueue(name) }
        return Response.object { $0.members(of: queue) }
    }

    private func put(_ call: Call) async throws -> Response {
        let name = try Self.name(call)
        let body = try call.fields()
        let configuration = Self.configuration(body)
        let start = body.given("from")?.place ?? .earliest
        // A queue reads its topic and writes its dead letters on behalf of its creator.
        let deadLetters = configuration.deadLetterTopic ?? QueueConfiguration.defaultDeadLetterTopic(of: name)
        try call.identity.require(.read, .topic, configuration.topic)
        try call.identity.require(.write, .topic, deadLetters)
        try services.context.refuseWrite(toTopic: deadLetters)
        // The client would create the topic, which over HTTP only an administrator may do.
        guard try await services.client.topic(configuration.topic) != nil else {
            throw TopicRoutes.unknown(configuration.topic)
        }
        let isNew = try await services.client.createQueue(name, configuration, from: start)
        var response = try await describe(call)
        if isNew { (response.status, response.headers[.location]) = (.created, "/queues/\(name)") }
        return response
    }

    private func delete(_ call: Call) async throws -> Response {
        try await services.client.deleteQueue(try Self.name(call))
        return Response(status: .noContent)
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

    private static func configuration(_ body: BodyValue) -> QueueConfiguration {
        var settings = QueueConfiguration(topic: body["topic"].text)
        if let topic = body.given("dead_letter_topic") { settings.deadLetterTopic = topic.text }
        if let wait = body.given("ack_wait_sec") { settings.ackWaitMs = wait.durationMs }
        if let attempts = body.given("max_attempts") { settings.attemptsMax = attempts.whole }
        if let steps = body.given("backoff_sec") { settings.backoffMs = steps.elements.map(\.durationMs) }
        if let ordered = body.given("ordered") { settings.isOrdered = ordered.flag }
        return settings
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
    }
}
