import StormoClient
import Wire

/// The actions that create, change and delete queues.
struct QueueManagement: Sendable {
    let request: SQSRequest

    private static let fifoSuffix = ".fifo"
    private static let tooManyTags = SQSError(.invalidParameterValue, "a queue has at most \(SQSLimits.tagsMax) tags")

    private var name: String { request.queueName }
    private var client: StormoClient { request.client }

    static func checked(newName name: String) throws(SQSError) -> String {
        let stem = name.dropLast(name.hasSuffix(fifoSuffix) ? fifoSuffix.count : 0)
        if SQSText.isWord(stem), name.utf8.count <= SQSLimits.nameBytesMax { return name }
        throw .invalid(
            "QueueName", expected: "1 to 80 letters, digits, '-' or '_', which end in .fifo for a FIFO queue",
            found: name)
    }

    func create() async throws -> SQSOutput.Members {
        let (given, isFIFO) = (try GivenAttributes(request.input), name.hasSuffix(Self.fifoSuffix))
        guard given.isFIFO ?? false == isFIFO else {
            throw SQSError(
                .invalidParameterValue, "a FIFO queue needs both the attribute FifoQueue and a name that ends in .fifo")
        }
        var configuration = QueueConfiguration(
            topic: SQSAddress.topic(of: name), attemptsMax: QueueConfiguration.unlimitedAttempts, backoffMs: [],
            isOrdered: isFIFO)
        configuration.tags = try givenTags("tags")
        try request.requireWrite(toTopic: configuration.topic)
        try await check(given, isFIFO: isFIFO)
        given.apply(to: &configuration)
        var topic = TopicConfiguration()
        topic.partitions = UInt32(request.service.context.configuration.sqsPartitions)
        topic.retentionMs = given.retentionMs ?? GivenAttributes.defaultRetentionMs
        let quota = PartitionQuota(of: request.call.identity, in: request.service.context)
        let queue = try await quota.admitIfMissing(configuration.topic, partitions: topic.partitions) {
            try await client.ensureQueue(name, configuration, owning: topic).queue
        }
        let retentionMs = given.retentionMs == nil ? nil : try await client.retentionMs(ofQueue: name)
        if let attribute = given.difference(from: queue.configuration, retentionMs: retentionMs) {
            throw SQSError(.queueNameExists, "the queue \(name) exists with another value of \(attribute.rawValue)")
        }
        return [("QueueUrl", request.url(of: name))]
    }

    func delete() async throws {
        // The lookup is retried by itself, or the retry of a deletion that succeeded would find no queue.
        _ = try await request.deadline.retry(managedQueue)
        _ = try await request.deadline.retry { try await client.deleteQueue(name) }
        try await outlastCaches()
    }

    func purge() async throws {
        _ = try await managedQueue()
        try await client.purgeQueue(name)
    }

    func setAttributes() async throws {
        let given = try GivenAttributes(request.input)
        try await check(given, isFIFO: owningQueue().isOrdered)
        if let retentionMs = given.retentionMs { try await client.setRetention(ofQueue: name, ms: retentionMs) }
        try await client.alterQueue(name) { given.apply(to: &$0) }
        try await outlastCaches()
    }

    func tag() async throws {
        _ = try await owningQueue()
        let tags = try givenTags("Tags")
        guard !tags.isEmpty else { throw SQSError.missing("Tags") }
        var fits = true
        try await client.alterQueue(name) { configuration in
            let merged = configuration.tags.merging(tags) { $1 }
            fits = merged.count <= SQSLimits.tagsMax
            if fits { configuration.tags = merged }
        }
        guard fits else { throw Self.tooManyTags }
    }

    func untag() async throws {
        _ = try await owningQueue()
        let keys = try request.input.texts("TagKeys", element: "TagKey")
        guard !keys.isEmpty else { throw SQSError.missing("TagKeys") }
        try await client.alterQueue(name) { for key in keys { $0.tags[key] = nil } }
    }

    private func managedQueue() async throws -> QueueConfiguration {
        let configuration = try await request.readQueue().configuration
        if configuration.ownsTopic { try request.requireWrite(toTopic: configuration.topic) }
        return configuration
    }

    private func owningQueue() async throws -> QueueConfiguration {
        let configuration = try await managedQueue()
        guard configuration.ownsTopic else {
            throw SQSError.unsupported("\(request.action.rawValue) on a queue that does not own its topic")
        }
        return configuration
    }

    /// Waits until no gateway can use the earlier definition.
    private func outlastCaches() async throws { try await Task.sleep(for: .milliseconds(SQSLimits.definitionMs)) }

    private func check(_ given: GivenAttributes, isFIFO: Bool) async throws {
        try given.check(forFIFO: isFIFO)
        guard let target = given.redrivePolicy?.target else { return }
        let topic = SQSAddress.topic(of: target)
        try request.requireWrite(toTopic: topic)
        guard target != name, let found = try await client.queueDescription(target)?.configuration, found.ownsTopic,
            found.topic == topic, found.isOrdered == isFIFO
        else {
            throw SQSError.invalid(
                "The target of RedrivePolicy", expected: "another \(isFIFO ? "FIFO" : "standard") queue that exists",
                found: target)
        }
    }

    private func givenTags(_ member: String) throws(SQSError) -> [String: String] {
        var tags: [String: String] = [:]
        for (key, input) in try request.input.map(member, element: "Tag", key: "Key") {
            let value = try input.asText("A tag's value")
            guard (1...128).contains(key.unicodeScalars.count), value.unicodeScalars.count <= 256,
                SQSText.isCarried(key + value)
            else {
                throw .invalid(
                    "A tag", expected: "a key of 1 to 128 and a value of up to 256 printable characters", found: key)
            }
            tags[key] = value
        }
        guard tags.count <= SQSLimits.tagsMax else { throw Self.tooManyTags }
        return tags
    }
}
