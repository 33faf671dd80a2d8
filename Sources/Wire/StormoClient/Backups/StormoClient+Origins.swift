package import Wire

/// Reads and writes the `TopicOrigin` of restored topics.
extension StormoClient {
    /// Nil unless a restore has filled this incarnation of the topic.
    package func origin(of topic: TopicInfo) async throws(ClientError) -> TopicOrigin? {
        let register = try await get(TopicRegister.key(topic.name)).flatMap { TopicRegister($0.value) }
        return register?.id == topic.id ? register?.origin : nil
    }

    /// Writes the register of a new topic with its origin, unless the name is taken. Creating the topic then adds the partitions.
    package func reserveTopic(_ name: String, _ configuration: TopicConfiguration, origin: TopicOrigin)
        async throws(ClientError)
    {
        var register = TopicRegister(name: name, id: TopicID(.random(in: 1 ... .max)), configuration: configuration)
        register.origin = origin
        _ = try await compareAndSet(TopicRegister.key(name), register.encoded, if: .absent)
    }

    /// Gives an existing topic the origin of a restore that begins, and returns when no primary can act without it any more.
    package func beginRestore(of topic: TopicInfo, origin: TopicOrigin) async throws {
        guard try await self.origin(of: topic) != origin else { return }
        try await changeRegister(ofTopic: topic.name) { if $0.id == topic.id { $0.origin = origin } }
        // A primary's read of the earlier register ends within the time of an operation.
        try await Task.sleep(for: .milliseconds(configuration.operationTimeoutMs))
    }

    /// Starts the retention of a restored topic. It can be repeated.
    package func startRetention(ofRestoredTopic name: String) async throws(ClientError) {
        try await changeRegister(ofTopic: name) { [router] in
            if $0.origin?.restoredMs == nil { $0.origin?.restoredMs = router.nowMs }
        }
    }

    /// Changes a topic's register by compare-and-set, if it exists.
    func changeRegister(ofTopic name: String, _ change: @Sendable (inout TopicRegister) -> Void)
        async throws(ClientError)
    {
        _ = try await update(TopicRegister.key(name)) { stored in
            guard let found = stored.flatMap({ TopicRegister($0.value) }) else { return .keep }
            var topic = found
            change(&topic)
            return topic == found ? .keep : .set(topic.encoded)
        }
    }
}
