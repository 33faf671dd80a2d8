import QueueCore
import Wire

/// Scans all queues and consumer groups when the default retention would delete a record, once for all partitions of the node.
struct ReaderCensus {
    /// What a whole scan has found.
    struct Result {
        var readers: TopicReaders
        /// Earlier records were old enough when the scan began. A later one may have a reader that the scan has missed.
        let cutoffMs: UInt64
    }

    private static let prefixes = [QueueKey.prefix, GroupRegister.keyPrefix]
    /// A result serves so many reviews of a topic.
    private static let reviewsMax: UInt64 = 6
    /// Scans take at most one part of the time in so many.
    private static let pauseFactor: UInt64 = 20

    private var running: (result: Result, prefixes: ArraySlice<Key>, beganMs: UInt64)?
    private var latest: (result: Result, untilMs: UInt64)?
    private var nextMs: UInt64 = 0

    /// Nil unless a scan has succeeded recently.
    func result(atMs nowMs: UInt64) -> Result? { latest.flatMap { nowMs < $0.untilMs ? $0.result : nil } }

    /// Begins a scan, unless one runs or has just ended.
    mutating func request(_ context: inout NodeContext) {
        guard running == nil, context.nowMs >= nextMs, context.hasRoomForBackgroundWork else { return }
        let result = Result(
            readers: TopicReaders(beganMs: context.wallMs - context.limits.clockDriftMaxMs),
            cutoffMs: context.clockHistory.cutoffMs(ageMs: TopicConfiguration.defaultRetentionMs, atMs: context.wallMs))
        (running, latest) = ((result, Self.prefixes[...], context.nowMs), nil)
        readPage(after: [], &context)
    }

    mutating func receive(_ page: OperationResult, _ context: inout NodeContext) {
        guard case .scanned(let answer) = page else { return end(succeeded: Mutation.failedCensusCounts.isOn, context) }
        do throws(WireError) { for item in answer.items { try running?.result.readers.add(item) } } catch {
            context.note(
                .error, "the default retention deletes nothing, because a queue or group cannot be read: \(error)")
            return end(succeeded: false, context)
        }
        if answer.resumeAfter == nil { running?.prefixes.removeFirst() }
        readPage(after: answer.resumeAfter ?? [], &context)
    }

    private mutating func readPage(after: [UInt8], _ context: inout NodeContext) {
        guard let prefix = running?.prefixes.first else { return end(succeeded: true, context) }
        let scan = ScanRequest(
            prefix: prefix.bytes, after: after, limit: UInt32(WireLimits.scanItemsMax), keysOnly: false)
        context.start(.scan(scan), key: prefix, for: .readerCensus)
    }

    private mutating func end(succeeded: Bool, _ context: NodeContext) {
        guard let (found, _, beganMs) = running.take() else { return }
        var result = found
        let untilMs = context.nowMs + Self.reviewsMax * context.limits.partitions.topicReviewMs
        nextMs = max(untilMs, context.nowMs + (succeeded ? Self.pauseFactor * (context.nowMs - beganMs) : 0))
        result.readers.finish()
        if succeeded { latest = (result, untilMs) }
    }
}
