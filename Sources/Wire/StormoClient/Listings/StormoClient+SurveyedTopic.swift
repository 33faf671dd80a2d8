package import Wire

extension StormoClient {
    /// One topic as a listing shows it, with the nodes that did not respond in time; nil if it does not exist.
    package func surveyTopic(_ name: String) async throws(ClientError) -> (topic: TopicInfo, lateNodes: Set<NodeID>)? {
        let survey = await LogSurvey(try await TopicListing(client: self).named([name]), client: self)
        return survey[name].map { ($0, survey.lateNodes) }
    }
}
