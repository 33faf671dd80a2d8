import QueueCore
package import Wire

/// All topics, queues and consumer groups. Each register is read once, and they share one survey of the primaries.
package struct ClusterContents: Sendable {
    package private(set) var topics: Result<[TopicInfo], ClientError>
    /// Empty when the queues could not be read.
    package private(set) var queuePlaces: [QueuePlace] = []
    /// The nodes that did not report on their partitions in time.
    package private(set) var lateNodes: Set<NodeID> = []
    /// Nil when they could not be read.
    package private(set) var queues: [QueueInfo]?
    /// Nil when they could not be read, and empty when they were not asked for.
    package private(set) var groups: [GroupState]?
    /// How long ago each group was last held or moved, in milliseconds.
    package private(set) var groupsIdleMs: [String: UInt64] = [:]
    /// Empty when they were not asked for, and nil when they could not be read.
    package private(set) var heldRecords: [HeldRecords]? = []

    /// Reads the positions before the logs, so that none lies beyond the end of its log.
    package init(from client: StormoClient, includesGroups: Bool, includesHeldRecords: Bool = false) async {
        let (queueListing, groupListing) = (QueueListing(client: client), GroupListing(client: client))
        let readQueues = SideTask { try? await queueListing.scan(nil) }
        let readPositions = SideTask { try? await groupListing.positions(of: nil) }
        let survey: LogSurvey
        do throws(ClientError) {
            let listing = TopicListing(client: client)
            var listed = try await listing.all()
            // A topic that was created during the scans must not look deleted.
            let ids = Set(listed.map(\.id))
            let missing = await (readQueues.value ?? []).map(\.definition).filter {
                $0.topicID.map(ids.contains) == false
            }
            for topic in try await listing.named(missing.map(\.topic)) where !ids.contains(topic.id) {
                listed = (listed.filter { $0.name != topic.name } + [topic]).sorted { $0.name < $1.name }
            }
            _ = await readPositions.value
            survey = await LogSurvey(listed, client: client)
        } catch {
            topics = .failure(error)
            return
        }
        topics = .success(survey.topics)
        lateNodes = survey.lateNodes
        let found = await readQueues.value
        queuePlaces = (found ?? []).map { QueuePlace(name: $0.name, topic: $0.definition.topic, id: $0.definition.id) }
        let described = SideTask { await queueListing.describe(found ?? [], in: survey) }
        let positions = await readPositions.value
        groupsIdleMs = groupListing.idleMs(positions ?? [], in: survey)
        if let listed = includesGroups ? positions : [] { groups = try? await groupListing.states(listed, in: survey) }
        if includesHeldRecords { heldRecords = try? await HeldRecords.all(in: survey, client: client) }
        if found != nil { queues = await described.value }
    }
}
