package import Wire

/// Pages in the byte order of names. A page has the first `limit` elements that follow `after` and whose names pass `isIncluded`, so a
/// shorter page is the last.
extension StormoClient {
    /// A page of `topics()`.
    package func topics(after: String, limit: Int, where isIncluded: (String) -> Bool = { _ in true })
        async throws(ClientError) -> [TopicInfo]
    {
        let page = try await TopicListing(client: self).page(after: after, limit: limit, where: isIncluded)
        return await LogSurvey(page, client: self).topics
    }

    /// A page of `groups()`.
    package func groups(after: String, limit: Int) async throws(ClientError) -> [GroupSummary] {
        try await GroupListing(client: self).page(after: after, limit: limit)
    }

    /// A page of `queues()`.
    package func queues(after: String, limit: Int, where isIncluded: (String) -> Bool = { _ in true })
        async throws(QueueError) -> [QueueInfo]
    {
        do throws(ClientError) {
            return try await QueueListing(client: self).page(after: after, limit: limit, where: isIncluded)
        } catch { throw .cluster(error) }
    }

    /// A page of the settings of the queues whose names begin with `prefix`. It reads no backlog and asks no primary.
    package func queueConfigurations(
        prefix: String = "", after: String = "", limit: Int, where isIncluded: (String) -> Bool = { _ in true }
    ) async throws(QueueError) -> [(name: String, configuration: QueueConfiguration)] {
        do throws(ClientError) {
            return try await QueueListing(client: self).definitions(
                prefix: prefix, after: after, limit: limit, where: isIncluded
            )
            .map { ($0.name, QueueConfiguration($0.definition)) }
        } catch { throw .cluster(error) }
    }
}
