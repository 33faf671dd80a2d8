import QueueCore
import Wire

/// How often a replica asks whether its topic still exists, and how its records are kept. Nodes may die in the middle of
/// deleting a topic, and configurations change: the topic's own register decides.
struct TopicReviews {
    /// Topics whose register is being read.
    fileprivate var inFlight: Set<TopicID> = []
    fileprivate var census = ReaderCensus()
}

/// Where retention wants a log to begin. The searches are fixed at the review, so that those that are loaded are those that run.
struct Retention {
    /// Everything before the last of the batches that these find is deleted.
    var searches: [LogSearch] = []
    /// Of the default retention: the first batch that is young, and the first offset that a reader needs, which is nil while the
    /// readers are unknown. Everything before both is deleted.
    var finished: (young: LogSearch, needed: Offset?)?
    /// The offset at which a restored log's records begin. What precedes it is deleted if that is one batch without records.
    var restoredStart: Offset = 0
    /// The horizon is moved at most once for a review.
    var hasRenewedHorizon = false
    /// Nothing from this offset on is deleted.
    let limit: Offset
}

extension PartitionReplicas {
    /// Reads the topic's register when that is due.
    mutating func reviewTopic(of partition: Partition, _ primary: Primary, _ context: inout NodeContext) {
        guard context.nowMs >= primary.nextReviewMs, context.hasRoomForBackgroundWork else { return }
        let topic = partition.id.topic
        // One read is for all partitions of the topic here; one that is under way may be too old for whom is due now.
        guard topicReviews.inFlight.insert(topic).inserted else { return }
        let nextMs =
            primary.isResting(context) && context.nowMs - primary.beganMs >= limits.restAfterMs
            ? Self.nextMultiple(of: limits.topicReviewMs, afterMs: context.nowMs) : context.nowMs + limits.topicReviewMs
        for sibling in partitions.all(of: topic) { sibling.primary?.nextReviewMs = nextMs }
        context.start(
            .read(.quorum), key: TopicRegister.key(primary.configuration.topic), for: .topicReview(topic))
    }

    /// The same for a follower, less often: all that it has to know is whether the topic is compacted.
    mutating func reviewTopic(of partition: Partition, _ follower: Follower, _ context: inout NodeContext) {
        var nextMs = context.nowMs + limits.followerReviewMs
        guard let dueMs = follower.nextReviewMs else {
            // There is time: the first records are not worth a pass.
            follower.nextReviewMs = nextMs
            return
        }
        guard context.ring != nil, partition.log != nil, context.nowMs >= dueMs,
            context.hasRoomForBackgroundWork
        else { return }
        let topic = partition.id.topic
        guard topicReviews.inFlight.insert(topic).inserted else { return }
        if expectsSilence(follower, context) {
            nextMs = Self.nextMultiple(of: limits.followerReviewMs, afterMs: context.nowMs)
        }
        for sibling in partitions.all(of: topic) { sibling.follower?.nextReviewMs = nextMs }
        if let name = partition.topic {
            context.start(.read(.quorum), key: TopicRegister.key(name), for: .topicReview(topic))
        } else {
            context.readConfiguration(of: partition.id, for: .partition(partition.id, .learn))
        }
    }

    /// A follower has read the configuration, which has the topic's name.
    mutating func topicLearned(_ partition: Partition, _ result: OperationResult, _ context: NodeContext) {
        let topic = partition.id.topic
        topicReviews.inFlight.remove(topic)
        guard case .read(let accepted?) = result, let configuration = PartitionConfiguration(in: accepted.cell)
        else { return }
        for sibling in partitions.all(of: topic) {
            sibling.topic = configuration.topic
            sibling.follower?.nextReviewMs = context.nowMs
        }
    }

    /// The topic's register was read. It began after a configuration of the topic was known, so the topic existed before.
    mutating func topicReviewed(_ topic: TopicID, _ result: OperationResult, _ context: inout NodeContext) {
        topicReviews.inFlight.remove(topic)
        guard case .read(let accepted?) = result else { return }
        var register: TopicRegister?
        switch accepted.cell.content {
        case .value(let bytes):
            // What another version wrote is nothing to delete records for.
            guard let found = TopicRegister(bytes) else { return }
            if found.id == topic { register = found }
        case .tombstone: break
        }
        for partition in partitions.all(of: topic) {
            partition.isCompacted = register?.configuration.cleanup == .compact
            partition.keepsMarkers =
                register?.origin?.isOlder(thanMs: limits.deletionMarkerAgeMs, nowMs: context.wallMs) == false
            if awaitsHorizonToJoinGaps(partition, context) { renewHorizon(of: partition, &context) }
            guard let primary = partition.primary else { continue }
            primary.retention = nil
            if let register {
                primary.topicSettings = register.configuration
                if !primary.isStoredMinimumCurrent { wake(.one(partition.id)) }
                retain(partition, register, &context)
                readOwningQueue(of: partition, in: register, &context)
            } else {
                discard(partition, primary, &context)
            }
        }
    }

    /// The topic was deleted and this partition left behind: its configuration goes, and with it every copy.
    private mutating func discard(_ partition: Partition, _ primary: Primary, _ context: inout NodeContext) {
        let id = partition.id
        stepDown(id, because: "its topic was deleted", &context)
        context.announceConfiguration(of: id, to: primary.followers.map(\.node))
        context.start(
            .write(.delete(condition: .version(primary.version)), .serial), key: PartitionConfiguration.key(id),
            for: .partition(id, .discard))
    }

    /// Deletes what is past its time or beyond its bytes, unless the topic is compacted: then the newest record of a key
    /// stays, however old it is. Only what is acknowledged goes, and only here is decided: the
    /// other replicas follow.
    private mutating func retain(_ partition: Partition, _ register: TopicRegister, _ context: inout NodeContext) {
        let topic = register.configuration
        // The batches of a running restore are old, and its producer is remembered only while the log has the last one.
        guard register.origin?.isOlder(thanMs: 0, nowMs: context.wallMs) != false else { return }
        let oldestKeptMs = context.clockHistory.cutoffMs(ageMs: topic.retentionMs, atMs: context.wallMs)
        let agedToMs = oldestKeptMs + min(topic.retentionMs, context.wallMs)
        let isAgeLimited =
            topic.retentionMs > 0 && register.origin?.isOlder(thanMs: topic.retentionMs, nowMs: agedToMs) != false
        guard topic.cleanup == .delete, let primary = partition.primary, let facts = partition.log?.facts,
            let bytes = partition.log?.bytes, facts.firstOffset < primary.highWatermark
        else { return }
        var retention = Retention(
            limit: Mutation.retentionAboveWatermark.isOn ? partition.log?.end ?? 0 : primary.highWatermark)
        let keptFromMs = max(isAgeLimited ? oldestKeptMs : 0, register.lettersKeptFromMs(in: partition.id, context))
        let isAllYoung = primary.oldestBatch.map { $0.base == facts.firstOffset && $0.appendedMs >= keptFromMs }
        if keptFromMs == 0 || isAllYoung == true {
            primary.holdsOldRecords = false
        } else if topic.keepsUnfinished, register.owner == nil, !Mutation.retentionIgnoresReaders.isOn {
            let census = topicReviews.census.result(atMs: context.nowMs)
            let needed = census.map {
                $0.readers.needs(
                    of: partition.id, in: register.name, from: facts.firstOffset, cuts: primary.configuration.cuts
                )
                .reduce(retention.limit) { min($0, $1.offset) }
            }
            retention.finished = (.appended(min(keptFromMs, census?.cutoffMs ?? .max)), needed)
        } else {
            primary.holdsOldRecords = false
            retention.searches.append(.appended(keptFromMs))
        }
        if topic.retentionBytes > 0, bytes > topic.retentionBytes {
            retention.searches.append(.bytesBefore(bytes - topic.retentionBytes))
        }
        let saved = register.origin?.ancestors.first?.offsets.dropFirst(Int(partition.id.index)).first
        retention.restoredStart = saved?.lowerBound ?? 0
        primary.retention = retention
        applyRetention(partition.id, &context)
    }

    mutating func readersListed(_ page: OperationResult, _ context: inout NodeContext) {
        topicReviews.census.receive(page, &context)
    }

    /// Carries out the latest review's retention, if the leadership under which it was planned still lasts.
    mutating func applyRetention(_ id: PartitionID, _ context: inout NodeContext) {
        guard let partition = partitions[id], let primary = partition.primary, let retention = primary.retention,
            let facts = partition.log?.facts, !context.areLogsPinned
        else { return }
        let limit = retention.limit
        let gapEnd = min(retention.restoredStart, limit)
        let bounds = retention.finished.map { [$0.young] + ($0.needed.map { [.holding($0)] } ?? []) } ?? []
        let horizonMs = horizonMs(of: partition, context)
        let horizon = horizonMs == .max ? [] : [LogSearch.appended(horizonMs)]
        let searches =
            (retention.searches + bounds + horizon).map { StoreRead.find($0, id, limit: limit) }
            + (gapEnd > facts.firstOffset ? [StoreRead.bytes(id, from: facts.firstOffset, limit: gapEnd)] : [])
        guard context.areLoaded(searches, orPark: .job(.retention(id))) else { return }
        var (first, forgettableEnd) = (facts.firstOffset, limit)
        do throws(StoreError) {
            for search in horizon {
                forgettableEnd = try context.store.find(search, in: id, limit: limit)?.base ?? limit
            }
            if gapEnd > first, try context.store.bytes(of: id, from: first, limit: gapEnd) == RecordBatch.headerBytes {
                first = gapEnd
            }
            for search in retention.searches {
                let mark = try context.store.find(search, in: id, limit: limit)
                first = max(first, mark?.base ?? limit)
                if mark?.base == first { primary.oldestBatch = mark }
            }
            if let (search, needed) = retention.finished {
                let young = try context.store.find(search, in: id, limit: limit)
                let oldEnd = young?.base ?? limit
                if young?.base == facts.firstOffset { primary.oldestBatch = young }
                if let needed {
                    primary.holdsOldRecords = needed < oldEnd
                    first = max(
                        first,
                        min(oldEnd, try context.store.find(.holding(needed), in: id, limit: limit)?.base ?? limit))
                } else if oldEnd > facts.firstOffset {
                    topicReviews.census.request(&context)
                }
            }
        } catch {
            return reportFailure(to: "look for old records of", partition.id, error, &context)
        }
        first = min(first, limit)
        let awaitsHorizon = first > forgettableEnd
        if awaitsHorizon, !retention.hasRenewedHorizon {
            primary.retention?.hasRenewedHorizon = true
            renewHorizon(of: partition, &context)
        }
        first = min(first, forgettableEnd)
        let size = StoreRead.bytes(id, from: facts.firstOffset, limit: first)
        guard first > facts.firstOffset, context.areLoaded(searches + [size], orPark: .job(.retention(id))) else {
            return
        }
        if !awaitsHorizon { primary.retention = nil }
        let dropped = self.bytes(of: partition.id, from: facts.firstOffset, limit: first, &context)
        // Resting followers have to hear of the new first offset.
        wake(.one(id))
        context.counters[.recordsRetired] += first - facts.firstOffset
        partition.trimmed(to: first, bytes: dropped)
        guard let trimmed = partition.log?.facts else { return }
        holdLog(partition.id, end: 0, until: context.store.apply(.log(partition.id, trimmed)), &context)
    }
}
