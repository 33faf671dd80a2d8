import NIOCore
import Synchronization
import Wire

/// What the client knows of topics: which node is the primary of which partition. Descriptions are kept until one of
/// them proves wrong, or is too old to route records by.
final class TopicDirectory: Sendable {
    private struct Known {
        var info: TopicInfo
        /// When it was reported.
        var at: NIODeadline
        /// When it was asked for: the topic had no more partitions than these at that moment.
        var askedAt: NIODeadline
        /// Whether the nodes failed to describe the topic since. Publishes then do not wait for a newer description.
        var isRefreshFailing = false
    }

    private struct State {
        var topics: [String: Known] = [:]
        /// Questions on their way, so that a thousand callers ask once.
        var asking: [String: Task<Result<TopicInfo?, ClientError>, Never>] = [:]
    }

    private static let describersMax = 3

    private let engine: RouterEngine
    private let state = Mutex(State())

    init(engine: RouterEngine) { self.engine = engine }

    /// The topic of a name as last heard; asked for when nothing is known, made when it does not exist and `creating` is
    /// given. Offsets in it are those of a moment in the past.
    func info(_ name: String, creating configuration: TopicConfiguration? = nil) async throws(ClientError) -> TopicInfo?
    {
        if let known = state.withLock({ $0.topics[name] }) { return known.info }
        return try await askedNow(name, creating: configuration)
    }

    /// What routes records to a topic's partitions.
    typealias Routing = (id: TopicID, partitions: Int)

    /// The usual result of `infoForRouting`, without suspending; nil when that must be called.
    func recentRouting(_ name: String, at now: NIODeadline) -> Routing? {
        state.withLock { state in
            guard let index = state.topics.index(forKey: name),
                now - state.topics.values[index].askedAt < .milliseconds(ClientLimits.partitionCountAgeMaxMs / 2)
            else { return nil }
            return (state.topics.values[index].info.id, state.topics.values[index].info.partitions.count)
        }
    }

    /// The topic for a publish that begins now. Records with a key need a recent partition count, since a stale one sends a
    /// key to another partition than other publishers do; records without a key never wait for one.
    func infoForRouting(
        _ name: String, isKeyed: Bool, creating configuration: TopicConfiguration?
    ) async throws(ClientError) -> TopicInfo? {
        let begin = NIODeadline.now()
        let ageMax = TimeAmount.milliseconds(ClientLimits.partitionCountAgeMaxMs)
        // Twice at most: the first question may be one that was already on its way, and slow.
        for _ in 0..<2 {
            guard let known = state.withLock({ $0.topics[name] }) else { break }
            let age = begin - known.askedAt
            if age < ageMax || !isKeyed || known.isRefreshFailing {
                if age * 2 >= ageMax { _ = question(name, creating: nil) }
                return known.info
            }
            do throws(ClientError) { _ = try await askedNow(name) } catch {
                // Without any node there is no primary either. Without a quorum, partitions may still take records.
                if error.isUnreachable { throw error }
            }
        }
        let cluster = configuration == nil ? nil : engine.cluster.withLock { $0 }
        return try await info(name, creating: configuration?.replicated(asIn: cluster))
    }

    /// The topic of a name as a node describes it now. Callers at the same time share one question.
    func askedNow(_ name: String, creating configuration: TopicConfiguration? = nil) async throws(ClientError)
        -> TopicInfo?
    {
        try await question(name, creating: configuration).value.get()
    }

    private func question(
        _ name: String, creating configuration: TopicConfiguration?
    ) -> Task<Result<TopicInfo?, ClientError>, Never> {
        state.withLock { state in
            let key = configuration == nil ? name : "\(name)+"
            if let task = state.asking[key] { return task }
            let task = Task { await self.ask(name, creating: configuration, key: key) }
            state.asking[key] = task
            return task
        }
    }

    /// A description led to a node that is not the primary, or to a topic that is gone: the next one asks again, unless
    /// it was reported just now.
    func forget(_ info: TopicInfo) {
        let newsSince = NIODeadline.now() - .milliseconds(ClientLimits.topicNewsMs)
        state.withLock { state in
            guard let known = state.topics[info.name], known.info == info, known.at <= newsSince else { return }
            state.topics[info.name] = nil
        }
    }

    /// Drops the description of another incarnation, whose primaries may not have heard of its deletion yet.
    func forget(_ name: String, unless id: TopicID?) {
        state.withLock { if $0.topics[name]?.info.id != id { $0.topics[name] = nil } }
    }

    /// The topic of a name with every primary's word on its partitions, made when it does not exist and `creating` is
    /// given; nil when it does not exist.
    func topic(_ name: String, creating configuration: TopicConfiguration?) async throws(ClientError) -> TopicInfo? {
        guard !name.isEmpty else {
            throw .refused(.invalid, "a topic has a name of 1 to \(WireLimits.nameBytesMax) bytes")
        }
        if let configuration { return await led(try await create(name, configuration)) }
        return try await survey(name)?.topic
    }

    /// A topic as it is now, with the nodes that did not report on their partitions in time; nil if it does not exist.
    func survey(_ name: String) async throws(ClientError) -> (topic: TopicInfo, lateNodes: Set<NodeID>)? {
        let askedAt = NIODeadline.now()
        guard let described = try await Self.describe(name, engine) else { return nil }
        let survey = await LogSurvey([described], engine: engine)
        keep(survey.topics[0], askedAt: askedAt)
        return (survey.topics[0], survey.lateNodes)
    }

    /// Deletes a topic; nothing when it does not exist.
    func delete(_ name: String) async throws(ClientError) {
        guard !name.isEmpty else {
            throw .refused(.invalid, "a topic has a name of 1 to \(WireLimits.nameBytesMax) bytes")
        }
        state.withLock { $0.topics[name] = nil }
        do throws(ClientError) {
            guard case .deleted = try await engine.change(topic: name, by: .deleteTopic(DescribeTopics(name: name)))
            else {
                throw Router.unexpectedAnswer
            }
        } catch {
            if case .refused(.unknownTopic, _) = error { return }
            throw error
        }
        state.withLock { $0.topics[name] = nil }
    }

    /// Changes how a topic is kept; partitions can be added.
    func alter(_ name: String, _ configuration: TopicConfiguration) async throws(ClientError) -> TopicInfo {
        let before = try? await askedNow(name)
        let request = Message.alterTopic(CreateTopic(name: name, configuration: configuration))
        let askedAt = NIODeadline.now()
        guard case .topics(let answer) = try await engine.change(topic: name, by: request),
            let topic = answer.topics.first(where: { $0.name == name })
        else { throw Router.unexpectedAnswer }
        keep(topic, askedAt: askedAt)
        let oldCountsExpire = ContinuousClock.now + .milliseconds(ClientLimits.partitionCountAgeMaxMs)
        let altered = await led(topic)
        if before?.partitions.count != topic.partitions.count { try? await Task.sleep(until: oldCountsExpire) }
        return altered
    }

    /// A topic whose partitions are new, once each of them has its primary: that takes a moment. As it is when it takes longer.
    func led(_ topic: TopicInfo) async -> TopicInfo {
        var topic = topic
        let deadline = NIODeadline.now() + .milliseconds(ClientLimits.primariesWaitMs)
        while topic.partitions.contains(where: { $0.extent == nil && !$0.isUnreadable }), NIODeadline.now() < deadline {
            do { try await Task.sleep(for: .milliseconds(ClientLimits.topicNewsMs)) } catch { return topic }
            if let found = try? await survey(topic.name)?.topic, found.id == topic.id { topic = found }
        }
        return topic
    }

    private func ask(_ name: String, creating configuration: TopicConfiguration?, key: String) async -> Result<
        TopicInfo?, ClientError
    > {
        let result: Result<TopicInfo?, ClientError>
        let askedAt = NIODeadline.now()
        do throws(ClientError) {
            var found = try await Self.describe(name, engine)
            if let found {
                keep(found, askedAt: askedAt)
            } else {
                state.withLock { if let known = $0.topics[name], known.at < askedAt { $0.topics[name] = nil } }
                if let configuration { found = try await create(name, configuration) }
            }
            result = .success(found)
        } catch {
            // After `unreachable` the next publish must ask again: the topic may have changed while this client was cut off.
            if !error.isUnreachable { state.withLock { $0.topics[name]?.isRefreshFailing = true } }
            result = .failure(error)
        }
        state.withLock { $0.asking[key] = nil }
        return result
    }

    private func create(_ name: String, _ configuration: TopicConfiguration) async throws(ClientError) -> TopicInfo {
        let request = Message.createTopic(CreateTopic(name: name, configuration: configuration))
        let askedAt = NIODeadline.now()
        guard case .topics(let answer) = try await engine.change(topic: name, by: request),
            let topic = answer.topics.first(where: { $0.name == name })
        else { throw Router.unexpectedAnswer }
        keep(topic, askedAt: askedAt)
        return topic
    }

    private func keep(_ topic: TopicInfo, askedAt: NIODeadline) {
        state.withLock { state in
            // Partitions are only ever added: a description with fewer was overtaken on its way.
            if let known = state.topics[topic.name]?.info, known.id == topic.id,
                known.partitions.count > topic.partitions.count
            {
                return
            }
            if state.topics.count >= ClientLimits.topicsMax { state.topics = [:] }
            state.topics[topic.name] = Known(info: topic, at: .now(), askedAt: askedAt)
        }
    }

    /// A topic's registers; nil when it does not exist. A partition that one node cannot read may be within the reach of another.
    static func describe(_ name: String, _ engine: RouterEngine) async throws(ClientError) -> TopicInfo? {
        guard var topic = try await askOneNode(about: name, engine) else { return nil }
        for _ in 1..<describersMax where topic.partitions.contains(where: \.isUnreadable) {
            guard let other = try? await askOneNode(about: name, engine), other.id == topic.id else { break }
            for (index, partition) in zip(topic.partitions.indices, other.partitions) where !partition.isUnreadable {
                topic.partitions[index] = partition
            }
        }
        return topic
    }

    private static func askOneNode(about name: String, _ engine: RouterEngine) async throws(ClientError) -> TopicInfo? {
        do throws(ClientError) {
            guard
                case .topics(let answer) = try await engine.send(
                    .describeTopics(DescribeTopics(name: name)), to: .anyNode, safety: .repeatable)
            else { throw Router.unexpectedAnswer }
            return answer.topics.first { $0.name == name }
        } catch {
            if case .refused(.unknownTopic, _) = error { return nil }
            throw error
        }
    }
}

extension ClientError {
    fileprivate var isUnreachable: Bool { if case .unreachable = self { true } else { false } }

    /// Whether another primary, or the same one a moment later, may do it: nothing was done so far.
    var asksForPrimary: Bool {
        switch self {
        case .unreachable, .overloaded: true
        case .refused(let code, _):
            switch code {
            case .notPrimary, .notReady, .staleEpoch, .noRing, .draining, .readOnly, .unknownTopic, .recovering,
                .clockDrift,
                .tooOld:
                true
            default: false
            }
        default: false
        }
    }

    /// Whether the partition has no primary at present, or another one than was asked, as while one takes over from
    /// another: that is over soon. What may last, such as too much to do, is none of it.
    var missesPrimary: Bool {
        switch self {
        case .unreachable: true
        case .refused(let code, _): [.notPrimary, .notReady, .staleEpoch, .draining].contains(code)
        default: false
        }
    }
}
