import StormoClient
import Wire

/// The actions that start, list and cancel the move tasks of a dead-letter queue. ``MoveTaskRunner`` moves the messages.
struct MessageMoving: Sendable {
    private let request: SQSRequest
    /// The same in every attempt, so that a retry recognises its own task.
    private let newID = MessageNumbers.id(.random(in: 0 ... .max), .random(in: 0 ... .max), 0)

    init(request: SQSRequest) { self.request = request }

    private var client: StormoClient { request.client }

    func start() async throws -> SQSOutput.Members {
        let perSecondMax = try request.input.integer("MaxNumberOfMessagesPerSecond", in: SQSLimits.movesPerSecond)
        let destination = try request.input.text("DestinationArn").flatMap {
            $0.isEmpty ? nil : SQSText.lastSegment(of: $0)
        }
        if let destination { try requireSend(to: destination) }
        let queue = try await find(request.queueName, named: "SourceArn")
        let sources = try await sources(of: queue)
        guard !sources.isEmpty else {
            throw SQSError(.invalidParameterValue, "no RedrivePolicy names \(queue.name) as its dead-letter queue")
        }
        if let destination { try await check(destination, for: queue) } else { try check(sources) }
        let until = try await client.boundOfMove(from: queue.name)
        guard let total = try await client.queue(queue.name)?.ready else {
            throw SQSError(.serviceUnavailable, "a partition of \(queue.name) does not respond")
        }
        let task = MoveTask(
            id: newID, destination: destination, perSecondMax: UInt64(perSecondMax ?? 0),
            startedMs: client.timeOfDayMs, total: total)
        let stored = try await update(queue) { earlier in
            guard earlier?.isRunning != true, earlier?.tasks[0].id != newID else { return nil }
            return MoveTasks(
                queue: queue.name, tasks: [task] + (earlier?.tasks.prefix(SQSLimits.moveTasksMax - 1) ?? []),
                sources: destination == nil ? sources : [], until: until)
        }
        guard stored?.tasks.contains(where: { $0.id == newID }) == true else {
            throw SQSError(.invalidParameterValue, "a move task of \(queue.name) is running already")
        }
        request.service.moves.adopt(MoveTasks.key(of: queue))
        return [("TaskHandle", MoveTaskHandle(id: newID, queue: queue.name).output)]
    }

    func list() async throws -> SQSOutput.Members {
        let limit = try request.input.integer("MaxResults", in: 1...SQSLimits.moveTasksMax) ?? 1
        let queue = try await find(request.queueName, named: "SourceArn")
        let tasks = try await update(queue) { _ in nil }?.tasks ?? []
        return [("Results", .list(element: "ListMessageMoveTasksResultEntry", tasks.prefix(limit).map(output)))]
    }

    /// A task that is cancelled already counts as found, so the request can be repeated.
    func cancel() async throws -> SQSOutput.Members {
        let id = try MoveTaskHandle(request.input.requiredText("TaskHandle")).id
        let stored = try await update(find(request.queueName, named: "TaskHandle")) { earlier in
            guard var next = earlier, next.isRunning, next.tasks[0].id == id else { return nil }
            next.tasks[0].status = .cancelled
            return next
        }
        guard let task = stored?.tasks.first(where: { $0.id == id }), task.status == .cancelled else {
            throw SQSError(.resourceNotFound, "the move task does not exist, or has ended")
        }
        return [("ApproximateNumberOfMessagesMoved", .number(task.moved))]
    }

    /// Stores what `change` returns, unless that is nil. Returns the tasks as they are afterwards.
    private func update(_ queue: QueueDescription, _ change: (MoveTasks?) -> MoveTasks?) async throws -> MoveTasks? {
        let update = try await client.update(MoveTasks.key(of: queue)) { stored in
            let earlier = stored.flatMap { try? MoveTasks($0.value) }
            guard stored == nil || earlier != nil, let next = change(earlier) else { return .keep }
            return .set(next.encoded, ttlMs: SQSLimits.moveTasksKeptMs)
        }
        guard let stored = update.value else { return nil }
        do { return try MoveTasks(stored.value) } catch {
            throw SQSError(.internalFailure, "the move tasks of \(queue.name) cannot be read: \(error)")
        }
    }

    private func find(_ name: String, named parameter: String) async throws -> QueueDescription {
        let isName = TopicInfo.isName(name) && name.utf8.count <= QueueLimits.nameBytesMax
        guard isName, let queue = try await client.queueDescription(name) else {
            throw SQSError(.resourceNotFound, "the queue \(SQSError.quoted(name)) of \(parameter) does not exist")
        }
        return queue
    }

    /// The queues whose dead letters go to a queue. The search ends once they are too many for one task.
    private func sources(of queue: QueueDescription) async throws -> [String] {
        let step = 256
        var (names, after) = ([String](), String?.some(""))
        while let start = after, names.count <= SQSLimits.moveTargetsMax {
            let found = try await client.queueConfigurations(prefix: "", after: start, limit: step) { _ in true }
            for source in found where source.configuration.topic == SQSAddress.topic(of: source.name) {
                if source.configuration.deadLetterTopic == queue.configuration.topic { names.append(source.name) }
            }
            after = found.count < step ? nil : found.last?.name
        }
        return names
    }

    private func requireSend(to queue: String) throws {
        try SQSRight.send.require(of: request.call.identity, on: queue)
        try request.service.context.refuseWrite(toTopic: SQSAddress.topic(of: queue))
    }

    private func check(_ sources: [String]) throws {
        guard sources.count <= SQSLimits.moveTargetsMax else {
            throw SQSError(
                .invalidParameterValue,
                "more than \(SQSLimits.moveTargetsMax) queues share this dead-letter queue: give a DestinationArn")
        }
        for source in sources { try requireSend(to: source) }
    }

    private func check(_ destination: String, for queue: QueueDescription) async throws {
        let found = try await find(destination, named: "DestinationArn").configuration
        let isFIFO = queue.configuration.isOrdered
        guard destination != queue.name, found.ownsTopic, found.topic == SQSAddress.topic(of: destination),
            found.isOrdered == isFIFO
        else {
            throw SQSError.invalid(
                "DestinationArn", expected: "another \(isFIFO ? "FIFO" : "standard") queue", found: destination)
        }
    }

    private func output(of task: MoveTask) -> SQSOutput {
        var members: SQSOutput.Members = [
            ("Status", .text(task.status.rawValue)), ("SourceArn", .text(SQSAddress.arn(of: request.queueName))),
            ("ApproximateNumberOfMessagesMoved", .number(task.moved)),
            ("ApproximateNumberOfMessagesToMove", .number(task.total)), ("StartedTimestamp", .number(task.startedMs)),
        ]
        if task.status == .running {
            members.append(("TaskHandle", MoveTaskHandle(id: task.id, queue: request.queueName).output))
        }
        if let name = task.destination { members.append(("DestinationArn", .text(SQSAddress.arn(of: name)))) }
        if task.perSecondMax > 0 { members.append(("MaxNumberOfMessagesPerSecond", .number(task.perSecondMax))) }
        if !task.failure.isEmpty { members.append(("FailureReason", .text(task.failure))) }
        return .structure(members)
    }
}
