import DequeModule
import Wire

/// The memory that a coordinator's operations hold for clients, and the scans that wait for some.
struct OperationMemory {
    fileprivate var scans: MemoryShare
    fileprivate var values: MemoryShare
    /// The clients with waiting scans, in the order of their turns. `CoreLimits.operationsMax` bounds the scans.
    fileprivate var waiting: [(client: ChannelID, scans: Deque<OperationID>)] = []

    init(limits: CoreLimits.Memory) {
        scans = MemoryShare(bytesMax: limits.scanBytesMax)
        values = MemoryShare(bytesMax: limits.valueBytesMax)
    }

    var gauges: [NodeStatistics.Item] {
        [
            Statistic.memoryScansBytes.item(scans.heldBytes),
            Statistic.memoryValuesBytes.item(values.heldBytes),
        ]
    }
}

extension RegisterCoordinator {
    /// Runs a scan, or queues it until its client has room for a page of every member. The node's own scans never wait.
    mutating func startScan(_ operation: Operation, _ context: inout NodeContext) {
        guard let client = operation.client else { return run(operation, &context) }
        if let index = memory.waiting.firstIndex(where: { $0.client == client }) {
            memory.waiting[index].scans.append(operation.id)
        } else {
            memory.waiting.append((client, [operation.id]))
        }
        resumeScans(&context)
    }

    /// Starts the waiting scans that have room, one for each client in turn.
    mutating func resumeScans(_ context: inout NodeContext) {
        while let index = memory.waiting.firstIndex(where: { memory.scans.admits($0.client) }) {
            var turn = memory.waiting.remove(at: index)
            let id = turn.scans.removeFirst()
            if !turn.scans.isEmpty { memory.waiting.append(turn) }
            guard let operation = operations[id] else { continue }
            operation.heldBytes = operation.replicas.count * context.limits.memory.pageBytes
            memory.scans.add(operation.heldBytes, for: turn.client)
            run(operation, &context)
        }
    }

    /// Refuses the scans that have waited for an eighth of their time. A client takes a node for hung after a fifth.
    mutating func refuseOverdueScans(_ context: inout NodeContext) {
        for index in memory.waiting.indices {
            while let id = memory.waiting[index].scans.first {
                if let operation = operations[id] {
                    guard context.nowMs >= operation.startedMs + context.limits.operationTimeoutMs / 8 else { break }
                    refuse(operation, lacking: "scans", &context)
                }
                memory.waiting[index].scans.removeFirst()
            }
        }
        memory.waiting.removeAll { $0.scans.isEmpty }
    }

    /// Counts a large value that an operation holds, once. Returns false after refusing the operation, which must not have
    /// proposed a change.
    mutating func holdValue(bytes: Int, for operation: Operation, _ context: inout NodeContext) -> Bool {
        guard bytes > CoreLimits.Memory.smallBytesMax, operation.heldBytes == 0, let client = operation.client else {
            return true
        }
        guard memory.values.admits(client) else {
            refuse(operation, lacking: "values in flight", &context)
            return false
        }
        operation.heldBytes = bytes
        memory.values.add(bytes, for: client)
        return true
    }

    /// Returns what an operation holds to its share.
    mutating func releaseMemory(of operation: Operation, _ context: inout NodeContext) {
        guard operation.heldBytes > 0, let client = operation.client else { return }
        if case .scan = operation.goal {
            memory.scans.add(-operation.heldBytes, for: client)
            if !memory.waiting.isEmpty { context.post(.resumeScans) }
        } else {
            memory.values.add(-operation.heldBytes, for: client)
        }
        operation.heldBytes = 0
    }

    private mutating func refuse(_ operation: Operation, lacking share: String, _ context: inout NodeContext) {
        context.counters[.overloaded] += 1
        let awaited = nodesBlockingMemory(of: operation, context).map(context.name).joined(separator: ", ")
        let detail =
            awaited.isEmpty
            ? "\(context.identity.name) has no memory left for this client's \(share): try again after a pause, or raise node.memory"
            : "earlier \(share) wait for nodes that do not respond: \(awaited)"
        finish(operation, .failed(.overloaded, detail), &context)
    }

    /// The nodes for which a holder of the same share waits in vain. More memory would only let more operations wait for them.
    private func nodesBlockingMemory(of refused: Operation, _ context: NodeContext) -> [NodeID] {
        // Values are refused at the rate of requests, which a healthy cluster must not pay for with a search.
        guard refused.isScan || !context.peers.suspects.isEmpty else { return [] }
        for slot in operations.indices {
            guard let holder = operations.operation(at: slot), holder.heldBytes > 0, holder.isScan == refused.isScan
            else { continue }
            let nodes = context.blockingReplicas(of: holder)
            if !nodes.isEmpty { return nodes }
        }
        return []
    }
}

extension Operation {
    fileprivate var isScan: Bool { if case .scan = goal { true } else { false } }

    /// The connection that its memory counts against; nil for the node's own work, which has bounds of its own.
    fileprivate var client: ChannelID? {
        switch requester {
        case .client(let channel, _): channel
        case .watchPage(let page): page.channel
        // Watchers share these reads, so all of them count as one client.
        case .watchKey, .keySetRead: ChannelID(.max)
        default: nil
        }
    }
}
