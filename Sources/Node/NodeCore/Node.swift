import DequeModule
import Membership
package import Wire

/// A node of the cluster as a value: inputs and the time come in, outputs go out. It does no I/O and has no clock,
/// randomness, tasks or locks of its own; the same code runs in production and in simulation.
///
/// It is made of parts, each a value with its own state, that never see each other. `Node` hands each input to the part that
/// it is for, and then the messages that the parts have for one another, one at a time, until none is left.
/// ARCHITECTURE.md lists the parts.
package struct Node {
    var context: NodeContext
    var coordinator: RegisterCoordinator
    var replica: RegisterReplica
    var partitions: PartitionReplicas
    private var topics: TopicAdmin
    private var rings: RingManager
    var repair: AntiEntropy
    var scrubber: Scrubber
    var transactions: VoteCoordinator
    var timers: TimerMover
    var watches: WatchHub
    private var rollback: RollbackDetector
    var disk: DiskMonitor
    var pins = BackupPins()
    private var diskComparison: DiskComparison
    var distances = DistanceComparison()
    private var rollbackPolicy: RollbackPolicy
    private var cachePeriod = CachePeriod()
    /// Ticks before this time of the monotonic clock may be left out. Any other input may move it to the past.
    package private(set) var nextTickMs: UInt64 = 0

    /// A node over what its store has found on disk. `randomSeed` spreads the pauses of colliding proposers.
    package init(
        identity: PeerIdentity, clusterName: String, limits: CoreLimits, store: any NodeStore, time: NodeTime,
        randomSeed: UInt64, origin: DirectoryOrigin = .unstated
    ) {
        context = NodeContext(
            identity: identity, clusterName: clusterName, limits: limits, store: store, time: time,
            randomSeed: randomSeed)
        coordinator = RegisterCoordinator(limits: limits)
        topics = TopicAdmin(limits: limits.topics)
        transactions = VoteCoordinator(limits: limits.transactions)
        timers = TimerMover(limits: limits.timers)
        watches = WatchHub(limits: limits.watches)
        disk = DiskMonitor(limits: limits.disk)
        rings = RingManager(&context)
        replica = RegisterReplica(&context)
        partitions = PartitionReplicas(context)
        repair = AntiEntropy(context, seed: randomSeed)
        scrubber = Scrubber(context)
        rollback = RollbackDetector(run: randomSeed, &context)
        diskComparison = DiskComparison(limits: limits.disk)
        rollbackPolicy = RollbackPolicy(origin: origin)
    }

    /// Takes an input in. What is to be done stands in `outputs` afterwards.
    package mutating func handle(_ input: NodeInput, at time: NodeTime) {
        context.advance(to: time)
        if rollbackPolicy.takeReport(before: input, at: time) {
            recoverFromRollback(reportedBy: "its operator says so", era: 0)
        }
        context.isReplicaReady = replica.isReady && !context.isAwaitingMarks
        partitions.wake(input.disturbed)
        switch input {
        case .request(let channel, let peer, let header, let message):
            receive(message, header, from: peer, on: channel)
        case .requests(let channel, let peer, let frames): receive(frames, from: peer, on: channel)
        case .answer(let node, let header, let message):
            guard FrameAdmission(from: node).admitAnswer(header, &rings, &context) else { break }
            if case .marks(let marks) = message {
                check(marks, from: node)
            } else if rollback.hasChecked(node) {
                coordinator.answered(header.requestID, by: node, message, sentMs: header.time.milliseconds, &context)
            }
        case .answers(let node, let frames): receive(answers: frames, from: node)
        case .peerUp(let node):
            context.peers.connect(node)
            timers.revisitPassedLanes(context)
            rollback.requestMarks(of: node, &context)
            partitions.peerCameUp(node, &context)
        case .peerDown(let node):
            context.peers.disconnect(node)
            partitions.peerWentDown(node)
            coordinator.operationsLost(node, &context)
        case .peerStopped(let node): partitions.expireFollowers(on: node, context)
        case .member(let member): context.peers.update(member)
        case .seeds(let nodes): context.peers.set(seeds: nodes)
        case .unreached(let isUnreached): context.peers.isUnreached = isUnreached
        case .forgotten(let node): context.peers.forget(node)
        case .channelClosed(let channel):
            partitions.forgetWaiters(of: channel)
            watches.forgetWatchers(of: channel)
            repair.forgetTrees(of: channel)
            pins.dropAll(of: channel, &context)
        case .durable(let sequence):
            if sequence > context.gate.durable {
                disk.synced(nowMs: context.nowMs)
                context.syncs.recordSync(tookUs: context.store.lastSyncUs, through: sequence)
            }
            advance(toDurable: pins.admit(durable: sequence))
        case .loaded(let id):
            for step in context.parked.release(id) {
                resume(step)
                settle()
            }
        case .leaving:
            partitions.beginLeaving()
            rollback.save(&context)
            context.promises.close(in: context.store)
        case .clockHistory(let history): context.clockHistory = history
        case .roundTrip(let node, let ms): distances.record(roundTripMs: ms, to: node, &context)
        case .tick: tick()
        }
        settle()
        context.signals.sendResponses(to: &context.outputs)
        rollback.saveWithPendingEntries(&context)
        if !pins.isPausing { disk.timePendingEntries(&context) }
        planTick(after: input)
    }

    private mutating func advance(toDurable sequence: JournalSequence) {
        context.gate.advance(to: sequence)
        context.ceiling.durable(upTo: sequence)
        rollback.durable(upTo: sequence, &context)
        coordinator.resumeHeld(&context)
        transactions.resumeAttempts(&context)
        replica.sendLazyResponses(&context)
        if partitions.hasPacedPublishes { partitions.resumePublishes(&context) }
    }

    /// After an input the next tick is due at once, and that tick finds out whether the node is idle.
    private mutating func planTick(after input: NodeInput) {
        switch input {
        case .tick:
            let isIdle =
                context.ring != nil && context.ring?.next == nil && coordinator.operations.count == 0
                && context.time.standing.isKnown && disk.isIdle && replica.isIdle && repair.isIdle
                && rollback.isIdle(context) && context.space.isIdle && !topics.hasWaitingMoves
                && !scrubber.isRunning && transactions.isIdle && context.areSlotsFinished && context.links.isIdle
                && !pins.isPausing
            let dueMs = min(context.nowMs + context.limits.idleTickMs, partitions.nextTickMs, watches.nextTickMs)
            nextTickMs = isIdle ? min(dueMs, timers.nextTickMs, context.nextCeilingUpkeepMs) : 0
        // Idle nodes greet each other, and measure their distances.
        case .request(_, _, _, .ringRequest), .request(_, _, _, .distanceReport), .request(_, _, _, .distantRequest),
            .roundTrip:
            break
        default: nextTickMs = 0
        }
    }

    /// Time has passed: every part does what is due.
    private mutating func tick() {
        if disk.reviewReadOnly(&context) { partitions.wake(.all) }
        context.syncs.tick(nowMs: context.nowMs)
        // Without the cluster's time a node only forms or finds its ring, and ends its wait for marks.
        guard context.time.standing.isKnown else {
            if context.time.standing == .unavailable { rollback.tick(&context) }
            return rings.tickBootstrap(&context)
        }
        if context.tickLinks() { reviewLinks() }
        context.tickSpace()
        context.signals.tick(nowMs: context.nowMs)
        if cachePeriod.hasEnded(context) { dropUnusedCacheEntries() }
        pins.tick(&context)
        if disk.tick(&context) { partitions.wake(.all) }
        if diskComparison.tick(&context) { partitions.wake(.all) }
        if distances.tick(&context) { partitions.wake(.all) }
        rollback.tick(&context)
        context.keepCeilingAhead()
        coordinator.resumeHeld(&context)
        coordinator.tickOperations(&context)
        transactions.tick(&context)
        timers.advance(&context)
        settle()
        partitions.tick(&context)
        tickScrubber()
        settle()
        topics.tickBalancer(&context)
        settle()
        rings.tick(&context)
        rings.spreadIfOutdated(&context)
        settle()
        replica.tick(&context)
        settle()
        watches.tickWatches(&context)
        settle()
        repair.tick(&context)
    }

    private mutating func reviewLinks() {
        partitions.wake(.all)
        timers.revisitPassedLanes(context)
    }

    private mutating func dropUnusedCacheEntries() {
        coordinator.dropUnusedPaths()
        transactions.dropUnusedPrimaries(context)
        context.promises.rotate(keptMs: context.limits.operationTimeoutMs, nowMs: context.nowMs)
    }

    private mutating func tickScrubber() {
        let log = scrubber.nextPartition.flatMap(partitions.storedLog)
        scrubber.tick(nextLog: log, hasDamage: partitions.damagedRecords > 0, &context)
    }

    // MARK: An older image of the disk

    private mutating func check(_ marks: Marks, from node: NodeID) {
        if let mark = marks.yours, rollback.isBehind(mark, context) {
            recoverFromRollback(reportedBy: "\(context.name(of: node)) remembers a later state of it", era: mark.era)
        }
        rollback.record(marks, from: node, &context)
    }

    private mutating func recoverFromRollback(reportedBy evidence: String, era: UInt64) {
        if rollbackPolicy.decideRecovery(reportedBy: evidence, &context) {
            partitions.leaveInSyncSets(&context)
            replica.recoverFromRollback(&context)
        } else {
            replica.acceptRollback(&context)
        }
        pins.dropAll(&context)
        rollback.beginEra(after: era, &context)
    }

    // MARK: Messages between the parts

    /// Hands on what the parts have for each other, and releases what has become durable, until nothing moves any more.
    private mutating func settle() {
        while true {
            context.isReplicaReady = replica.isReady && !context.isAwaitingMarks
            if context.takeInstalledRing() {
                coordinator.ringChanged(&context)
                replica.ringChanged(&context)
                repair.ringChanged(&context)
                watches.restartWatches(&context)
                timers.restartSearch(context.limits.timers)
            } else if let release = context.gate.next() {
                switch release {
                case .output(let output): context.outputs.append(output)
                case .own(let request, let answer): takeOwn(answer, to: request)
                case .log(let partition, let generation, let end):
                    partitions.logDurable(partition, generation: generation, end: end, &context)
                case .hinted(let id): coordinator.hinted(id, isKept: true, &context)
                }
            } else if let message = context.nextMessage() {
                deliver(message)
            } else {
                return
            }
        }
    }

    private mutating func deliver(_ message: InternalMessage) {
        partitions.wake(message.disturbed)
        switch message {
        case .start(let goal, let key, let requester): coordinator.start(goal, key: key, for: requester, &context)
        case .result(let result, let requester, let stampMs): deliver(result, to: requester, stampMs: stampMs)
        case .ask(let request, let message):
            let header = FrameHeader(
                type: message.type, requestID: request, time: HybridTime(milliseconds: context.wallMs),
                epoch: context.epoch)
            answerOwn(message, header)
        case .answer(let request, let answer): takeOwn(answer, to: request)
        case .request(let request, let message):
            let header = FrameHeader(type: message.type, requestID: request, time: .zero, epoch: context.epoch)
            serve(message, header, from: context.identity.id, on: .own)
        case .wake(let id): coordinator.wake(id, &context)
        case .keysUnlocked: resumeUnlocked()
        case .recoverVote(let plan, let role): transactions.recover(plan, as: role, &context)
        case .voteCopied(let plan, let transfer, let bits):
            replica.finishCopy(of: plan, transfer, published: bits, &context)
        case .timerStored(let key, let part): timers.record(stored: key, in: part, context)
        case .serve(let key): coordinator.serve(key, &context)
        case .pauseEnded(let sequence): advance(toDurable: sequence)
        case .resumeScans: coordinator.resumeScans(&context)
        case .message(let message): receiveFromNode(message, context.identity.id)
        case .missed(let node, let accept): repair.leaveHint(for: node, accept, &context)
        case .keepHints(let id, let nodes, let accept): repair.keepHints(id, for: nodes, accept, &context)
        case .hintsRefused(let id): coordinator.hinted(id, isKept: false, &context)
        case .damaged(let key, let error): _ = replica.noticeDamage(key, error, &context)
        case .damagedBatches(let id, let offsets, let detail): partitions.recordDamage(id, offsets, detail, &context)
        case .callForPrimary(let partition, let configuration):
            partitions.callForPrimary(partition, configuration, &context)
        case .elect(let order, let topic, let channel, let request):
            partitions.elect(order, in: topic, for: channel, request, &context)
        case .describe(let topics, let channel, let request):
            partitions.describe(topics, for: channel, request, &context)
        }
    }

    private mutating func answerOwn(_ message: Message, _ header: FrameHeader) {
        if message.isAboutVotes { return serveVoter(message, .ownRequest(header, message)) }
        if case .collect(let request) = message { findAwaitedTombstones(of: request) }
        replica.answerOwn(message, header, &context)
    }

    /// The requests that a verdict releases run before the next frame of a batch can lock their keys again.
    private mutating func serveVoter(_ message: Message, _ step: ParkedStep) {
        if case .voteRequest(let request) = message { coordinator.dropPaths(changedBy: request.plan) }
        replica.answerAboutVotes(message, step, &context)
        resumeUnlocked()
    }

    private mutating func resumeUnlocked() { for step in replica.voter.table.takeReleased() { resume(step) } }

    private mutating func findAwaitedTombstones(of request: Collect) {
        context.awaitedTombstones = partitions.findAwaitedTombstones(among: request.items, &context)
    }

    private mutating func takeOwn(_ answer: Message, to request: RequestID) {
        guard request != .oneWay else { return }
        coordinator.answered(
            request, by: context.identity.id, answer, sentMs: context.clock.latest.milliseconds, &context)
    }

    private mutating func deliver(_ result: OperationResult, to requester: Requester, stampMs: UInt64) {
        switch requester {
        case .client, .nobody: break
        case .transaction(let step): transactions.handle(step, result, stampMs: stampMs, &context)
        case .timer(let lane, let step): timers.handle(step, of: lane, result, &context)
        case .scan(let id, let round, let item):
            coordinator.scanItemSettled(id, round, item, result, stampMs: stampMs, &context)
        case .partition(let id, let step): partitions.partitionStepDone(id, step, result, &context)
        case .topicReview(let topic): partitions.topicReviewed(topic, result, &context)
        case .readerCensus: partitions.readersListed(result, &context)
        case .election(let id): partitions.electionStepDone(id, result, &context)
        case .topic(let procedure, let step): topics.topicStepDone(procedure, step, result, &context)
        case .balance(let step): topics.balanceStepDone(step, result, &context)
        case .ring(let step): rings.ringStepDone(step, result, &context)
        case .transferPage(let purpose, let run): replica.transferPageComplete(purpose, run, result, &context)
        case .transferKey(let purpose, let run, let key):
            replica.transferKeySettled(purpose, run, key, result, &context)
        case .votesPage(let transfer, let node): replica.receiveVotes(transfer, of: node, result, &context)
        case .recover(let key, let ballot): replica.recoveryAnswered(key, ballot, result, &context)
        case .watchPage(let page): watches.watchPageListed(page, result, &context)
        case .watchKey(let prefix, let key): watches.watchKeyRead(prefix, key, result, &context)
        case .keySetRead(let session, let key): watches.keySetRead(session, key, result, &context)
        case .watchSubscribe(let prefix): watches.watchSubscribed(prefix, result, &context)
        case .hint(let place): repair.hintStepDone(place, result, &context)
        case .repairTree(let question, let peer): repair.treeComplete(question, peer, result, &context)
        case .expirySweep: repair.sweep.finishKey(result, &context)
        case .repairPage(let question): repair.repairPageComplete(question, result, &context)
        case .repairKey(let question): repair.repairKeySettled(question, result, &context)
        case .repairCollect(let question): repair.collectAnswered(question, result, &context)
        }
    }

    // MARK: Steps that waited for the disk

    /// Runs a parked step again from its beginning. A request passes every check that it passed on arrival once more.
    private mutating func resume(_ step: ParkedStep) {
        switch step {
        case .request(let channel, let peer, let header, let message):
            receive(message, FrameAdmission.header(ofParked: header, context), from: peer, on: channel)
        case .ownRequest(let header, let message):
            let header = FrameAdmission.header(ofParked: header, context)
            if let refusal = context.refusal(ofOwn: header) { return takeOwn(.error(refusal), to: header.requestID) }
            answerOwn(message, header)
        case .message(let message, let node): receiveFromNode(message, node)
        case .fetch(let waiting): partitions.resume(waiting, &context)
        case .offset(let ask, let channel, let request): partitions.findOffset(ask, for: channel, request, &context)
        case .result(let result, let requester): deliver(result, to: requester, stampMs: 0)
        case .job(.shipping(let id, let node)): partitions.resumeShipping(id, to: node, &context)
        case .job(.retention(let id)): partitions.applyRetention(id, &context)
        case .job(.compaction): partitions.tickCompaction(&context)
        case .job(.inspection(let id)): partitions.inspectLog(id, &context)
        case .job(.scrub): tickScrubber()
        case .job(.clearing): replica.clear(&context)
        case .job(.expirySweep): repair.sweep.advance(&context)
        case .tagged(let tagged, let channel, let request):
            partitions.wake(.one(tagged.partition))
            partitions.publish(tagged, for: channel, request, &context)
        case .job(.census): context.tickSpace()
        case .job(.timerSearch), .job(.timers): timers.advance(&context)
        case .job(.hints): repair.tickHints(&context)
        case .job(.requestedTrees): repair.resumeRequestedTrees(&context)
        case .job(.ownTree): repair.resumeOwnTree(&context)
        }
    }

    // MARK: Messages of others

    private mutating func receive(_ message: Message, _ header: FrameHeader, from peer: NodeID, on channel: ChannelID) {
        if peer == .none { repair.noteClientRequest() }
        guard FrameAdmission(from: peer).admitRequest(message, header, on: channel, rollback, &rings, &context) else {
            return
        }
        serve(message, header, from: peer, on: channel)
    }

    private mutating func receive(_ frames: [Frame], from peer: NodeID, on channel: ChannelID) {
        var admission = FrameAdmission(from: peer)
        for frame in frames {
            if peer == .none { repair.noteClientRequest() }
            guard admission.admitNextRequest(frame, on: channel, rollback, &rings, &context) else { continue }
            serve(frame.message, frame.header, from: peer, on: channel)
        }
    }

    private mutating func receive(answers frames: [Frame], from node: NodeID) {
        var admission = FrameAdmission(from: node)
        let isChecked = rollback.hasChecked(node)
        for frame in frames where admission.admitNextAnswer(frame, isSenderChecked: isChecked, &rings, &context) {
            let header = frame.header
            coordinator.answered(header.requestID, by: node, frame.message, sentMs: header.time.milliseconds, &context)
        }
    }

    private mutating func serve(_ message: Message, _ header: FrameHeader, from peer: NodeID, on channel: ChannelID) {
        let request = header.requestID
        switch message {
        // Keys
        case .readRequest(let read):
            coordinator.start(read, header, for: .client(channel, request), &context)
        case .writeRequest(let write):
            coordinator.start(
                .write(write.change, write.consistency), key: write.key, for: .client(channel, request),
                versionBound: header.versionBound, &context)
        case .namedWrite(let write): coordinator.start(write, header, for: .client(channel, request), &context)
        case .scanRequest(let scan):
            coordinator.start(.scan(scan), key: Key(scan.prefix), for: .client(channel, request), &context)
        case .prepare, .accept, .replicaRead, .replicaScan, .liveScan, .rangeRequest, .subscribe:
            replica.answer(message, header, of: peer, to: channel, &context)
        case .collect(let collect):
            findAwaitedTombstones(of: collect)
            replica.answer(message, header, of: peer, to: channel, &context)
        case .changeKeySet(let change): watches.changeKeySet(change, for: channel, request, &context)
        case .keySetRequest(let ask): watches.waitForKeySet(ask, for: channel, request, &context)
        case .watchRequest(let watch): watches.watch(watch, for: channel, request, &context)
        case .treeRequest(let tree): repair.makeTree(tree, for: channel, request, &context)
        case .repairRequest(let order):
            if order.begin { scrubber.beginForOperator(context) }
            repair.repair(order, for: channel, request, &context)
        case .marks(let marks):
            check(marks, from: peer)
            context.reply(channel, request, rollback.message(for: peer))
        // Transactions
        case .transact(let body):
            transactions.transact(
                body, waitsForRecords: !header.flags.contains(.bounded), for: channel, request, &context)
        case .voteRequest, .voteQuery, .voteUpdate, .horizonRequest, .votesRequest:
            serveVoter(message, .request(channel, peer: peer, header, message))
        case .waitsRequest:
            let waits = TransactionWaits(
                votes: replica.overdueVotes(context), migrationObstacle: transactions.migration.obstacle?.detail ?? "")
            context.reply(channel, request, .waits(waits))
        case .publishTagged(let tagged): partitions.publish(tagged, for: channel, request, &context)
        // The cluster
        case .clusterRequest:
            context.reply(
                channel, request,
                .clusterState(
                    ClusterState(
                        name: context.clusterName, answeredBy: context.identity.id, ring: context.ring,
                        members: context.peers.members)))
        case .distantRequest:
            let nodes = Array(context.peers.distant.prefix(2 * WireLimits.ringMembersMax))
            context.reply(channel, request, .distantNodes(DistantNodes(nodes: nodes)))
        case .changeRing(let order): rings.changeRing(order, for: channel, request, &context)
        case .ringRequest: rings.answerRingRequest(header, to: channel, request, &context)
        case .pin(let pin): pins.pin(pin.id, logs: partitions.pinLogs(context), rollback, channel, request, &context)
        case .keepPin, .unpin, .scanPin, .fetchPin: pins.serve(message, header, on: channel, &context)
        // Topics
        case .createTopic(let order): topics.createTopic(order, for: channel, request, &context)
        case .alterTopic(let order): topics.alterTopic(order, for: channel, request, &context)
        case .deleteTopic(let order): topics.deleteTopic(order.name, for: channel, request, &context)
        case .deleteIncarnation(let order):
            topics.deleteTopic(order.name, only: order.id, for: channel, request, &context)
        case .changeInterests(let change): partitions.changeInterests(change, for: channel, request, &context)
        case .signalRequest(let ask): context.signals.wait(ask, for: channel, request, nowMs: context.nowMs)
        case .describeTopics(let order): topics.describeTopics(order.name, for: channel, request, &context)
        case .extentsRequest(let ask): context.reply(channel, request, .extents(partitions.extents(of: ask.partitions)))
        case .topicCopiesRequest, .queueCopiesRequest: context.listCopies(message, header, from: peer, on: channel)
        case .electPrimary(let order): topics.electPrimary(order, for: channel, request, &context)
        case .produce(let produce): partitions.produce(produce, for: channel, request, &context)
        case .fetch(let fetch): partitions.fetch(fetch, for: channel, request, &context)
        case .offsetRequest(let ask):
            partitions.findOffset(ask, toCommit: peer != .none, for: channel, request, &context)
        default:
            guard receiveFromNode(message, peer) else {
                return context.refuse(
                    channel, request, .invalid, "a \(message.type) is not a request that a node takes here")
            }
        }
    }

    /// Takes a message that one node sends another without waiting for an answer. False when it is none.
    @discardableResult
    private mutating func receiveFromNode(_ message: Message, _ node: NodeID) -> Bool {
        switch message {
        case .changedKeys(let changed): watches.receive(changed, &context)
        case .ringState(let state): rings.receive(state, from: node, &context)
        case .rangesTransferred(let done): rings.receive(done, from: node, &context)
        case .bootstrapRequest(let request): rings.receive(request, from: node, &context)
        case .bootstrapVote(let vote): rings.receive(vote, from: node, &context)
        case .reconfigured(let reconfigured): partitions.receive(reconfigured, &context)
        case .append(let append): partitions.receive(append, from: node, &context)
        case .appended(let appended): partitions.receive(appended, from: node, &context)
        case .diskProbe(let probe): disk.receive(probe, from: node, &context)
        case .diskProbed(let answer): disk.receive(answer, from: node, nowMs: context.nowMs)
        case .diskReport(let report): diskComparison.record(report, of: node, context)
        case .distanceReport(let report): distances.record(report, of: node, nowMs: context.nowMs)
        case .spaceReport(let report): context.space.record(report, of: node, nowMs: context.nowMs)
        case .linkReport(let report):
            if context.links.record(report.unreached, of: node, nowMs: context.nowMs) { reviewLinks() }
        case .logQuery(let query): partitions.receive(query, from: node, &context)
        case .logState(let state): partitions.receive(state, from: node, &context)
        case .batchQuery(let query): partitions.receive(query, from: node, &context)
        case .batchCopies(let copies): partitions.receive(copies, from: node, &context)
        default: return false
        }
        return true
    }
}
