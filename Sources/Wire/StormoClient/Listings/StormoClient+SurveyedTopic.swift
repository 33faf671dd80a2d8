package import Wire

extension StormoClient {
    /// One topic as a listing shows it, with the nodes that did not respond in time; nil if it does not exist.
    package func surveyTopic(_ name: String) async throws(ClientError) -> (topic: TopicInfo, lateNodes: Set<NodeID>)? {
        guard TopicInfo.isName(name) else { return nil }
        return try await router.topicDirectory.survey(name)
    }
}
