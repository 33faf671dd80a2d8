import StormoClient
import Wire

/// The actions that find and describe queues.
struct QueueInquiry: Sendable {
    /// The attributes that cannot be set.
    private enum Fact: String, CaseIterable {
        case arn = "QueueArn"
        case created = "CreatedTimestamp"
        case modified = "LastModifiedTimestamp"
        case ready = "ApproximateNumberOfMessages"
        case inFlight = "ApproximateNumberOfMessagesNotVisible"
        case delayed = "ApproximateNumberOfMessagesDelayed"
    }

    let request: SQSRequest

    private static let attributeNames = Fact.allCases.map(\.rawValue) + QueueAttribute.allCases.map(\.rawValue)
    /// Tells this listing's `NextToken` from other text.
    private static let tokenPrefix = Array("after ".utf8)

    private var client: StormoClient { request.client }

    func url() async throws -> SQSOutput.Members {
        let queue = try await request.readQueue()
        return [("QueueUrl", request.url(of: queue.name))]
    }

    func tags() async throws -> SQSOutput.Members {
        let tags = try await request.readQueue().configuration.tags.sorted(by: <)
        return tags.isEmpty ? [] : [("Tags", .map(element: "Tag", key: "Key", tags.map { ($0.key, .text($0.value)) }))]
    }

    // MARK: Attributes

    func attributes() async throws -> SQSOutput.Members {
        let wanted = try request.input.texts("AttributeNames", element: "AttributeName")
        if let unknown = wanted.first(where: { $0 != "All" && !Self.attributeNames.contains($0) }) {
            throw SQSError(.invalidAttributeName, "\(SQSError.quoted(unknown)) is not an attribute of a queue")
        }
        let names = wanted.contains("All") ? Self.attributeNames : wanted
        let queue = try await request.readQueue()
        var members = try await facts(Fact.allCases.filter { names.contains($0.rawValue) }, of: queue)
        for attribute in QueueAttribute.allCases where names.contains(attribute.rawValue) {
            guard queue.configuration.isOrdered || !attribute.isOnlyForFIFO else { continue }
            let value =
                attribute == .retention
                ? String(try await client.retentionMs(ofQueue: queue.name) / 1_000)
                : attribute.value(in: queue.configuration)
            if !value.isEmpty { members.append((attribute.rawValue, .text(value))) }
        }
        return members.isEmpty ? [] : [("Attributes", .map(element: "Attribute", members))]
    }

    /// Counts messages only if a count is wanted.
    private func facts(_ facts: [Fact], of queue: QueueDescription) async throws -> SQSOutput.Members {
        let backlog = facts.contains(.ready) || facts.contains(.inFlight) ? try await client.queue(queue.name) : nil
        var members: SQSOutput.Members = []
        for fact in facts {
            let value: String? =
                switch fact {
                case .arn: SQSAddress.arn(of: queue.name)
                case .created: String(queue.createdMs / 1_000)
                case .modified: String(queue.modifiedMs / 1_000)
                case .ready: backlog?.ready.map { String($0) }
                case .inFlight: backlog.map { String($0.inFlight + $0.delayed) }
                case .delayed: String(try await client.scheduledCount(ofTopic: queue.configuration.topic))
                }
            guard let value else {
                throw SQSError(.serviceUnavailable, "\(fact.rawValue) is unknown, because a partition does not respond")
            }
            members.append((fact.rawValue, .text(value)))
        }
        return members
    }

    // MARK: Listings

    func queues() async throws -> SQSOutput.Members {
        let page = try await page(prefix: request.input.text("QueueNamePrefix") ?? "") { _ in true }
        return page.urls.isEmpty ? [] : [("QueueUrls", .list(element: "QueueUrl", page.urls))] + page.next
    }

    func deadLetterSources() async throws -> SQSOutput.Members {
        let target = try await request.readQueue().name
        let page = try await page(prefix: "") { RedrivePolicy($0)?.target == target }
        return [("queueUrls", .list(element: "QueueUrl", page.urls))] + page.next
    }

    /// The matching queues that the client may see, and the `NextToken` if there are more.
    private func page(
        prefix: String, where matches: (QueueConfiguration) -> Bool
    ) async throws -> (urls: [SQSOutput], next: SQSOutput.Members) {
        let limit = try request.input.integer("MaxResults", in: 1...SQSLimits.pageMax) ?? SQSLimits.pageMax
        var (names, after) = ([String](), prefix.utf8.count <= QueueLimits.nameBytesMax ? try pageStart() : nil)
        let memory = try await request.service.context.memory.reservePage(for: request.call)
        defer { memory.release() }
        let (identity, step) = (request.call.identity, 256)
        while let start = after, names.count <= limit {
            let found = try await client.queueConfigurations(prefix: prefix, after: start, limit: step) {
                TopicInfo.isName($0) && (try? SQSRight.describe.require(of: identity, on: $0)) != nil
            }
            names += found.filter { matches($0.configuration) }.map(\.name)
            after = found.count < step ? nil : found.last?.name
        }
        let token = names.count > limit ? Base64URL.encode(Self.tokenPrefix + names[limit - 1].utf8) : nil
        return (names.prefix(limit).map(request.url), token.map { [("NextToken", .text($0))] } ?? [])
    }

    private func pageStart() throws(SQSError) -> String {
        guard let token = try request.input.text("NextToken"), !token.isEmpty else { return "" }
        guard token.utf8.count <= 2 * QueueLimits.nameBytesMax, let bytes = Base64URL.decode(token),
            bytes.starts(with: Self.tokenPrefix)
        else {
            throw .invalid("NextToken", expected: "that of the previous page", found: token)
        }
        return String(decoding: bytes.dropFirst(Self.tokenPrefix.count), as: UTF8.self)
    }
}
