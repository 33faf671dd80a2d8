import NIOCore
import Wire

/// Reads and appends for a ``LostPublish`` until all of its records have a place.
struct PublishRetry {
    /// Below the time after which clients and balancers give up a request.
    private static let timeout = TimeAmount.seconds(6)

    private let router: Router
    private let topic: TopicInfo
    private let window: WriteWindow
    /// No attempt has appended before this time, by any primary's clock.
    private let sinceMs: UInt64
    private let deadline = NIODeadline.now() + Self.timeout
    private var publish: LostPublish
    private var searchedTo: [UInt32: Offset] = [:]
    private var mayHaveExpired = false

    init(_ publish: LostPublish, to topic: TopicInfo, after window: WriteWindow, router: Router) {
        (self.publish, self.topic, self.window, self.router) = (publish, topic, window, router)
        let startMs = window.start.milliseconds
        sinceMs = startMs - min(startMs, 2 * router.engine.timing.clockDriftMaxMs)
    }

    /// A record without a place is unknown and never absent, since the first attempt may still store it.
    mutating func run() async -> PublishOutcome {
        var failures: [PublishOutcome.Failure] = []
        do { try await complete() } catch {
            let open = publish.places.indices.filter { publish.places[$0] == nil }
            failures = [.init(records: open, error: error.isOutcomeUnknown ? error : .outcomeUnknown("\(error)"))]
        }
        let places = publish.places.map { RecordPosition(partition: $0?.partition ?? 0, offset: $0?.offset ?? 0) }
        return PublishOutcome(places: places, failures: failures)
    }

    private mutating func complete() async throws(ClientError) {
        // A later search would miss what this retry appends.
        guard router.engine.clock.now() > window.start else {
            throw .outcomeUnknown("the time of the write id is ahead of the cluster's")
        }
        let routed = publish.routes.map(\.partition)
        try await search(routed)
        if !publish.isComplete, await mayHaveGrown() { try await search(topic.partitions.map(\.index)) }
        var pause = RetryPause(deadline: deadline)
        while true {
            // Primaries remember a producer only for a while, so an append must follow its search soon.
            let fresh = WriteWindow(after: router.engine.clock.now())
            try await search(routed)
            guard !publish.isComplete else { return }
            if let doubt = publish.doubt { throw .outcomeUnknown(doubt) }
            if mayHaveExpired { throw .outcomeUnknown("retention may have removed the records of the first attempt") }
            let failure = try await appendMissing(within: fresh)
            try await search(routed)
            guard !publish.isComplete else { return }
            try await pause.wait(orThrow: failure ?? .outcomeUnknown("the log does not show the records yet"))
        }
    }

    /// Whether the first attempt may have routed by fewer partitions. An old record in the last partition rules that out.
    private func mayHaveGrown() async -> Bool {
        let last = UInt32(topic.partitions.count - 1)
        let oldest = try? await router.find(topic.name, partition: last, .earliest, incarnation: topic.id)
        guard let oldest, oldest.appendedMs > 0 else { return true }
        return oldest.appendedMs + UInt64(ClientLimits.partitionCountAgeMaxMs) >= sinceMs
    }

    private mutating func search(_ partitions: [UInt32]) async throws(ClientError) {
        for partition in partitions where !publish.isComplete {
            let log = try await router.fetcher.find(
                topic.name, partition: partition, .time(sinceMs), incarnation: topic.id)
            if LostPublish.mayBeTrimmed(log), !mayHaveExpired {
                let memory = try await router.find(
                    topic.name, partition: partition, LostPublish.forgottenQuery, incarnation: topic.id)
                mayHaveExpired =
                    !retainsAllAttempts
                    || LostPublish.mayBeForgotten(sinceMs: sinceMs, in: log, forgottenMs: memory.appendedMs)
            }
            var next = searchedTo[partition] ?? log.offset
            while next < log.highWatermark, !publish.isComplete {
                let batches = try await router.batches(topic, partition: partition, from: next)
                guard let last = batches.last, NIODeadline.now() < deadline else {
                    throw .outcomeUnknown("partition \(partition) could not be searched in time")
                }
                do throws(WireError) {
                    for batch in batches { try publish.locateRecords(in: batch, of: partition) }
                } catch { throw .refused(.corruptBatch, "a batch of partition \(partition): \(error)") }
                next = last.endOffset
            }
            searchedTo[partition] = next
        }
    }

    private var retainsAllAttempts: Bool {
        let (settings, nowMs) = (topic.configuration, router.nowMs)
        return settings.retentionBytes == 0
            && (settings.retentionMs == 0 || nowMs - min(nowMs, sinceMs) < settings.retentionMs)
    }

    /// Returns one of the failures. The batches are independent, so that a slow partition holds up no other.
    private func appendMissing(within window: WriteWindow) async throws(ClientError) -> ClientError? {
        let batches: [(partition: UInt32, batch: RecordBatch)]
        do { batches = try publish.missingBatches() } catch { throw .refused(.invalid, "\(error)") }
        let results = await StormoClient.outcomes(of: batches) { [router, topic] item throws(ClientError) in
            let partition = PartitionID(topic: topic.id, index: item.partition)
            return try await router.publisher.append(item.batch, topic.name, partition, within: window)
        }
        for case .failure(let error) in results { return error }
        return nil
    }
}
