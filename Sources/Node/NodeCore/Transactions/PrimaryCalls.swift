import Wire

/// Sends a request to a partition's primary, once. The error `unknownTopic` means that the partition was deleted.
struct PrimaryCalls {
    struct Call {
        let partition: PartitionID
        let message: Message
        /// Gets the result.
        let requester: Requester
    }

    private static let partitionsMax = 16_384

    private var primaries: [PartitionID: (node: NodeID, key: Key)] = [:]
    /// When each partition last took a batch from this node, by the monotonic clock.
    private var publishedMs: [PartitionID: UInt64] = [:]

    /// Forgets the partitions that are not advancing. Each costs its next call one read.
    mutating func dropUnused(_ context: NodeContext) {
        let advancing = publishedMs.filter { isAdvancing($0.key, context) }
        (publishedMs, primaries) = (advancing, primaries.filter { advancing[$0.key] != nil })
    }

    /// Whether a partition takes batches, however long each of them waits.
    private func isAdvancing(_ partition: PartitionID, _ context: NodeContext) -> Bool {
        publishedMs[partition].map { context.nowMs < $0 + context.limits.transactions.overdueMs } ?? false
    }

    /// Whether a transaction may commit without asking the partition's primary first.
    func isProven(_ partition: PartitionID, _ context: NodeContext) -> Bool {
        isAdvancing(partition, context) && primaries[partition].map { context.peers.isAvailable($0.node) } == true
    }

    func send(_ call: Call, _ context: inout NodeContext) {
        guard let primary = primaries[call.partition], context.peers.isAvailable(primary.node) else {
            return context.readConfiguration(of: call.partition, for: .transaction(.configuration(call)))
        }
        context.call(primary.node, call.message, about: primary.key, for: .transaction(.primary(call)))
    }

    /// The primary refuses a node this question while it would refuse a publish.
    func askHealth(of partition: PartitionID, for requester: Requester, _ context: inout NodeContext) {
        let message = Message.offsetRequest(OffsetRequest(partition: partition, query: .latest))
        send(Call(partition: partition, message: message, requester: requester), &context)
    }

    mutating func send(_ call: Call, byConfiguration result: OperationResult, _ context: inout NodeContext) {
        guard case .read(let accepted) = result else { return finish(call, result, &context) }
        guard let configuration = PartitionConfiguration(in: accepted?.cell) else {
            let code: ErrorCode = accepted?.cell.contentBytes ?? 0 == 0 ? .unknownTopic : .internalError
            return finish(call, .failed(code, "partition \(call.partition) has no configuration"), &context)
        }
        if primaries.count >= Self.partitionsMax { primaries = [:] }
        let (node, key) = (configuration.primary, PartitionConfiguration.key(call.partition))
        primaries[call.partition] = (node, key)
        guard !context.isDead(node) else {
            context.post(.callForPrimary(call.partition, configuration))
            let detail = "partition \(call.partition.index) of topic '\(configuration.topic)' has no primary"
            return finish(call, .failed(.noQuorum, detail), &context)
        }
        context.call(node, call.message, about: key, for: .transaction(.primary(call)))
    }

    mutating func finish(_ call: Call, _ result: OperationResult, _ context: inout NodeContext) {
        if result.response == nil { (primaries[call.partition], publishedMs[call.partition]) = (nil, nil) }
        if result.response != nil, call.message.type == .publishTagged {
            if publishedMs.count >= Self.partitionsMax { publishedMs = [:] }
            publishedMs[call.partition] = context.nowMs
        }
        context.post(.result(result, call.requester, stampMs: 0))
    }
}
