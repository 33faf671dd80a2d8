import DequeModule
import Wire

/// A tree that another replica has asked for.
struct TreeJob {
    let channel: ChannelID
    let request: RequestID
    let startedMs: UInt64
    var tree: MerkleTree
    /// The entry that must be durable before the tree may be reported.
    var needed: JournalSequence?
}

/// Trees that other replicas have asked for, and how much more may be read in this tick.
struct TreeServer {
    var jobs: Deque<TreeJob> = []
    /// Registers that trees may still read in this tick, the own and those of others together.
    var keysLeft = 0
    /// Registers that the present slice of the first job may have.
    var sliceKeys = 0
}

/// The making of trees, a slice at a time: a range may have any number of registers, and whoever waits for a register
/// must not wait for them.
extension AntiEntropy {
    mutating func tickTrees(_ context: inout NodeContext) {
        // Whoever has asked does not wait any longer.
        let (now, patience) = (context.nowMs, context.limits.treeTimeoutMs)
        trees.jobs.removeAll { now >= $0.startedMs + patience }
        let isOverdue = comparison.status.isRunning && now >= comparison.beganMs + limits.repairPatienceMs
        let hasWork = comparison.status.isRunning || !trees.jobs.isEmpty
        guard pace.tick(nowMs: now, hasWork: hasWork, isOverdue: isOverdue) else { return }
        trees.keysLeft = limits.repairKeysPerTick
        // The own comparison reads as well: who is asked leaves it its part.
        serveTrees(keysMax: comparison.isReading ? trees.keysLeft / 2 : trees.keysLeft, &context)
    }

    /// A client has sent a request.
    mutating func noteClientRequest() { pace.noteRequest() }

    /// Another replica asks for a tree.
    mutating func makeTree(
        _ request: TreeRequest, for channel: ChannelID, _ id: RequestID, _ context: inout NodeContext
    ) {
        guard context.isReplicaReady else { return refuseTree(channel, id, &context) }
        guard trees.jobs.count < limits.treeJobsMax else {
            return context.refuseAsOverloaded(
                channel, id, "\(context.identity.name) is building \(limits.treeJobsMax) comparison trees already")
        }
        // Who is asked for a tree is asked to collect next, and judges ages by its ceiling.
        context.raiseCeiling(for: context.stamp())
        trees.jobs.append(
            TreeJob(
                channel: channel, request: id, startedMs: context.nowMs,
                tree: MerkleTree(request.range, leaves: Int(request.leaves)), needed: nil))
        serveTrees(keysMax: trees.keysLeft, &context)
    }

    private func refuseTree(_ channel: ChannelID, _ request: RequestID, _ context: inout NodeContext) {
        context.counters[.recoveringRefused] += 1
        context.refuse(
            channel, request, .recovering, "\(context.identity.name) is still recovering this key range")
    }

    /// Goes on with the trees in turn until `keysMax` registers have been read.
    private mutating func serveTrees(keysMax: Int, _ context: inout NodeContext) {
        guard context.isReplicaReady else {
            while let job = trees.jobs.popFirst() { refuseTree(job.channel, job.request, &context) }
            return
        }
        let floor = trees.keysLeft - keysMax
        while trees.keysLeft > floor, !trees.jobs.isEmpty {
            trees.sliceKeys = max(1, (trees.keysLeft - floor) / trees.jobs.count)
            guard growFirstTree(keysSpared: floor, &context) else { return }
        }
    }

    /// Adds the slice that was loaded for the first job. The budget of the tick in which it was requested has allowed it.
    mutating func resumeRequestedTrees(_ context: inout NodeContext) {
        guard context.isReplicaReady, growFirstTree(keysSpared: 0, &context) else { return }
        serveTrees(keysMax: trees.keysLeft, &context)
    }

    /// Adds a slice to the first job, which then is answered or queues again. Returns false when there is no job, or the slice has
    /// to be loaded first.
    private mutating func growFirstTree(keysSpared: Int, _ context: inout NodeContext) -> Bool {
        guard let query = trees.jobs.first.map({ sliceQuery(of: $0.tree, keysMax: trees.sliceKeys) }),
            context.isLoaded(.registers(query), orPark: .job(.requestedTrees))
        else { return false }
        var job = trees.jobs.removeFirst()
        guard let page = readSlice(query, keysSpared: keysSpared, &context) else {
            context.refuse(
                job.channel, job.request, .internalError, "\(context.identity.name) cannot read its registers")
            return true
        }
        if let sequence = context.gate.needed(for: page), sequence > job.needed ?? .start { job.needed = sequence }
        job.tree.add(page, keysMax: treeKeysMax(startedMs: job.startedMs, context))
        if job.tree.isDone {
            context.counters[.repairTreesBuilt] += 1
            context.answerAsReplica(
                .tree(Tree(leaves: job.tree.leaves)), needing: job.needed, to: job.channel, job.request)
        } else {
            trees.jobs.append(job)
        }
        return true
    }

    /// How many registers a tree may take in. On a slow disk it ends early, while it is still waited for.
    func treeKeysMax(startedMs: UInt64, _ context: NodeContext) -> Int {
        context.nowMs < startedMs + context.limits.treeTimeoutMs / 2 ? limits.treeKeysMax : 0
    }

    /// The query for the registers that follow in a tree.
    func sliceQuery(of tree: MerkleTree, keysMax: Int) -> RegisterQuery {
        RegisterQuery(
            .tokens(tree.range, after: tree.after), limit: min(max(keysMax, 1), WireLimits.scanItemsMax),
            bytesMax: limits.repairSliceBytes, readMsMax: pace.sliceMs, omitsValues: true)
    }

    /// Reads a slice; nil when that fails. A slice that runs out of time or bytes uses up all of this tick's registers but
    /// `keysSpared`.
    mutating func readSlice(_ query: RegisterQuery, keysSpared: Int = 0, _ context: inout NodeContext) -> RegisterPage?
    {
        do throws(StoreError) {
            let page = try context.store.registers(query)
            context.dropOldPromises(in: page)
            trees.keysLeft -= page.items.count + 1
            if page.hasMore, page.items.count < query.limit { trees.keysLeft = min(trees.keysLeft, keysSpared) }
            return page
        } catch {
            trees.keysLeft -= 1
            context.counters[.storeErrors] += 1
            if !context.noticeDamage(error) {
                context.note(.error, "\(context.identity.name) cannot compare its registers: \(error)")
            }
            return nil
        }
    }

    /// Nobody waits for the answer any more.
    mutating func forgetTrees(of channel: ChannelID) { trees.jobs.removeAll { $0.channel == channel } }

    /// Another epoch is in force: whoever has asked will ask again under it.
    mutating func restartTrees(_ context: inout NodeContext) {
        while let job = trees.jobs.popFirst() {
            context.refuse(job.channel, job.request, .staleEpoch, "the ring has changed meanwhile")
        }
    }
}
