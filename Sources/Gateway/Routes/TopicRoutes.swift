import HTTPTypes
import JSON
import StormoClient
import Wire

/// Topics of the table *Topics*: which there are and how they are kept. Their records are `RecordRoutes`.
struct TopicRoutes {
    let services: GatewayServices

    var routes: [Route] {
        let managed = Resources.path(.manage, .topic, "topic")
        return [
            Route(
                .get, "/topics", .client, .listTopics(services.configuration.limits), touches: .filtered(.topic), list),
            Route(.get, "/topics/{topic}", .client, .readTopic, touches: .path(.view, .topic, "topic"), describe),
            Route(.put, "/topics/{topic}", .admin, Operation.putTopic.checkedByHandler, touches: .topicSettings, put),
            Route(.delete, "/topics/{topic}", .admin, .deleteTopic, touches: managed, delete),
        ]
    }

    private func list(_ call: Call) async throws -> Response {
        let limits = services.configuration.limits
        let limit = try call.query.integer("limit", in: 1...limits.pageMax) ?? limits.pageDefault
        let after = try PageCursor.place(.topics, in: call.query).map { String(decoding: $0, as: UTF8.self) }
        let rest = try await services.client.topics(after: after ?? "", limit: limit + 1) {
            call.identity.may(.view, .topic, $0)
        }
        let page = rest.prefix(limit)
        let labels = NodeLabels(of: Array(page), in: services.client.cluster)
        return Response.object(capacity: 256 + page.count * 1_024) {
            $0.name("items")
            $0.array { for topic in page { $0.topic(topic, labels) } }
            $0.member(
                "next_cursor",
                rest.count > page.count ? page.last.map { PageCursor.text(.topics, Array($0.name.utf8)) } : nil)
        }
    }

    private func describe(_ call: Call) async throws -> Response {
        let name = try Self.name(call)
        guard let (topic, lateNodes) = try await services.client.surveyTopic(name) else { throw Self.unknown(name) }
        let living = (services.client.cluster?.members ?? []).filter { $0.state == .alive }.map(\.identity.id)
        return document(topic, lateNodes: lateNodes.intersection(living))
    }

    // MARK: Changes

    enum CleanupWord: String, CaseIterable {
        case delete, compact

        var wire: Cleanup { self == .delete ? .delete : .compact }
    }

    private func put(_ call: Call) async throws -> Response {
        let name = try Self.name(call)
        var review = call.reviewBody()
        // What a read gives has it among what cannot be set.
        if let configuration = call.json["configuration"], case .object = configuration {
            review = BodyReview(configuration, against: .topicSettings, path: "configuration")
        }
        if let factor = review.valid.given("replication_factor"), let minInSync = review.valid.given("min_in_sync") {
            Self.check(minInSync.whole, of: factor.whole, &review)
        }
        let body = try review.accept()
        try await call.forbidWritesIfResumed(afterChangeOf: TopicRegister.key(name), services.client)
        let present = try await services.client.topic(name)
        // What the request does not say stays as it is, or is the default of a new topic.
        var wanted = present?.configuration ?? TopicConfiguration().replicated(asIn: services.client.cluster)
        let quota = call.identity.grants == nil ? nil : services.configuration.managedTopics
        if let quota, present == nil, quota.retentionMsMax < wanted.retentionMs {
            wanted.retentionMs = quota.retentionMsMax
        }
        if let partitions = body.given("partitions") { wanted.partitions = UInt32(partitions.whole) }
        if let factor = body.given("replication_factor") { wanted.replicationFactor = UInt16(factor.whole) }
        if let minInSync = body.given("min_in_sync") { wanted.minInSync = UInt16(minInSync.whole) }
        if let ms = body.given("retention_ms") { wanted.retentionMs = UInt64(ms.whole) }
        // A document that was read and is put back must not turn the default into a limit.
        if body.given("keeps_unfinished")?.flag == true, wanted.retentionMs == TopicConfiguration.defaultRetentionMs {
            wanted.storedRetentionMs = TopicConfiguration.defaultRetentionMs
        }
        if let bytes = body.given("retention_bytes") { wanted.retentionBytes = UInt64(bytes.whole) }
        if let cleanup = body.given("cleanup") { wanted.cleanup = cleanup.word(CleanupWord.self).wire }
        if let count = present?.configuration.partitions, wanted.partitions < count {
            review.add("partitions", "the topic has \(count); they can become more, not \(wanted.partitions)")
        } else {
            Self.check(Int(wanted.minInSync), of: Int(wanted.replicationFactor), &review)
        }
        try review.accept()
        if quota != nil || !Self.suitsAuditTopic(wanted, replacing: present?.configuration) {
            try services.context.refuseWrite(toTopic: name)
        }
        try quota?.check(
            wanted, replacing: present?.configuration,
            replicasMax: TopicConfiguration().replicated(asIn: services.client.cluster).replicationFactor)
        guard call.identity.may(.manage, .topic, name) else {
            return try await createBrief(name, wanted, isNew: present == nil, call)
        }
        if let present, wanted == present.configuration { return document(present) }
        let partitions = PartitionQuota(of: call.identity, in: services.context)
        return try await partitions.admit(name, partitions: wanted.partitions) {
            guard present != nil else { return try await create(name, wanted) }
            return document(try await services.client.alterTopic(name, wanted))
        }
    }

    /// It never changes a topic, not even one that another client has created meanwhile.
    private func createBrief(_ name: String, _ wanted: TopicConfiguration, isNew: Bool, _ call: Call) async throws
        -> Response
    {
        guard ManagedTopicLimits.isBrief(wanted), let made = try await services.client.topic(name, creating: wanted),
            made.configuration == wanted
        else { throw call.identity.lacks("manage:topic:\(name)") }
        return isNew ? created(made) : document(made)
    }

    private func created(_ topic: TopicInfo) -> Response {
        document(topic, status: .created, headers: [.location: "/topics/\(PercentCoding.encoded(topic.name))"])
    }

    private func create(_ name: String, _ wanted: TopicConfiguration) async throws -> Response {
        guard let made = try await services.client.topic(name, creating: wanted) else { throw Self.unknown(name) }
        guard made.configuration == wanted else {
            // Somebody else was faster, and wanted it otherwise.
            return document(try await services.client.alterTopic(name, wanted))
        }
        return created(made)
    }

    /// Whether the audit topic may be configured so: it can be created without compaction, and afterwards only its retention changes.
    private static func suitsAuditTopic(_ wanted: TopicConfiguration, replacing present: TopicConfiguration?) -> Bool {
        guard var allowed = present else { return wanted.cleanup == .delete }
        (allowed.storedRetentionMs, allowed.retentionBytes) = (wanted.storedRetentionMs, wanted.retentionBytes)
        return wanted == allowed
    }

    /// A partition cannot have more replicas in sync than it has.
    private static func check(_ minInSync: Int, of factor: Int, _ review: inout BodyReview) {
        guard minInSync > factor else { return }
        review.add("min_in_sync", "expected at most replication_factor, \(factor), found \(minInSync)")
    }

    private func delete(_ call: Call) async throws -> Response {
        let name = try Self.name(call)
        try services.context.refuseWrite(toTopic: name)
        try await services.client.deleteTopic(name)
        return Response(status: .noContent)
    }

    // MARK: Parts

    private func document(
        _ topic: TopicInfo, lateNodes: Set<NodeID> = [], status: HTTPResponse.Status = .ok, headers: HTTPFields = [:]
    ) -> Response {
        var writer = JSONWriter(capacity: 512 + topic.partitions.count * 192)
        writer.topic(topic, NodeLabels(of: [topic], in: services.client.cluster), lateNodes: lateNodes)
        return .json(writer.bytes, status: status, headers: headers)
    }

    /// The topic that a request's path names; 422 for a name that none can have.
    static func name(_ call: Call) throws(Problem) -> String {
        let name = call.parameter("topic")
        guard TopicInfo.isName(name) else {
            let detail =
                "expected 1 to \(WireLimits.nameBytesMax) letters, digits, '_', '-' or '.' (not dots alone), found \"\(name.prefix(64))\""
            throw Problem(
                .unprocessableContent, "invalid_topic", "The topic's name is not valid", detail,
                errors: [FieldError(field: "topic", detail: detail)])
        }
        return name
    }

    /// There is no such topic.
    static func unknown(_ name: String) -> Problem { .notFound("topic", "there is no topic \(name)") }
}

extension JSONWriter {
    fileprivate mutating func topic(_ topic: TopicInfo, _ labels: NodeLabels, lateNodes: Set<NodeID> = []) {
        object {
            $0.member("name", topic.name)
            $0.member("id", topic.id.description)
            $0.name("configuration")
            $0.configuration(topic.configuration)
            $0.member("bytes", topic.bytes)
            $0.name("partitions")
            $0.array {
                for partition in topic.partitions {
                    $0.partition(partition, labels, isLate: lateNodes.contains(partition.primary))
                }
            }
        }
    }

    /// In the form that `PUT` takes.
    private mutating func configuration(_ configuration: TopicConfiguration) {
        object {
            $0.member("partitions", configuration.partitions)
            $0.member("replication_factor", configuration.replicationFactor)
            $0.member("min_in_sync", configuration.minInSync)
            $0.member("retention_ms", configuration.retentionMs)
            $0.member("keeps_unfinished", configuration.keepsUnfinished)
            $0.member("retention_bytes", configuration.retentionBytes)
            $0.member("cleanup", configuration.cleanup == .delete ? "delete" : "compact")
        }
    }

    private mutating func partition(_ partition: PartitionInfo, _ labels: NodeLabels, isLate: Bool) {
        object {
            $0.member("partition", partition.index)
            $0.member("primary", partition.primary == .none ? nil : labels[partition.primary])
            $0.member("epoch", partition.epoch)
            $0.name("replicas")
            $0.array { for node in partition.replicas { $0.string(labels[node]) } }
            $0.name("in_sync")
            $0.array { for node in partition.inSync { $0.string(labels[node]) } }
            if isLate, partition.extent == nil { $0.member("unknown", true) }
            $0.member("first_offset", partition.extent?.firstOffset)
            $0.member("next_offset", partition.extent?.highWatermark)
            $0.member("bytes", partition.extent?.bytes)
        }
    }
}
