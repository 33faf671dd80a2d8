import NodeCore
import QueueCore
import Wire

/// An owning queue goes through a random series of unclean elections, restores and late retries, on real nodes.
///
/// The steps of `stormo backup restore` and of a retry are played by hand, with the values that the client uses for them.
final class RecoveryRun {
    private static let dayMs: UInt64 = 86_400_000

    private var dice: Dice
    private var site: RecoverySite
    private var worker: RecoveryWorker
    private var jobs = JobLedger()
    private var failures: [Failure] = []
    private let isTracing: Bool
    private var trace: [String] = []

    init(seed: UInt64, isTracing: Bool) {
        (dice, self.isTracing) = (Dice(seed: seed, 0), isTracing)
        site = RecoverySite(seed: seed, retentionMs: 0, origin: nil)
        site.markOwned()
        worker = RecoveryWorker(site: site, seed: seed)
    }

    func run() -> RunResult {
        for _ in 0..<dice.pick(2...4) where failures.isEmpty {
            publish(dice.pick(1...6))
            work()
            let steps = [("unclean election", electUncleanly), ("restore", restore), ("late retry", retryLate)]
            let (name, step) = steps[dice.pick(0...2)]
            if isTracing { trace.append("\(site.cluster.nowMs) ms: \(name)") }
            step()
        }
        finish()
        return RunResult(failures: failures, digest: site.cluster.answersDigest, trace: trace)
    }

    private func fail(_ check: String, _ detail: String) { failures.append(Failure(check: check, detail: detail)) }

    // MARK: Jobs

    private func publish(_ count: Int) {
        for _ in 0..<count {
            let record = jobs.nextRecord()
            guard let batch = try? RecordBatch(records: [record]), let offset = site.append(batch) else {
                return fail("liveness", "a publish fails")
            }
            jobs.published(record, at: offset)
        }
    }

    /// Receives some jobs, and acknowledges some of those. The others come back after their deadline.
    private func work() {
        for handout in receive(dice.pick(1...8)) where dice.chance(0.6) { acknowledge(handout) }
    }

    private func receive(_ count: Int) -> [QueueHandout] {
        let handouts = worker.receive(count)
        jobs.receipts += handouts
        return handouts
    }

    private func acknowledge(_ handout: QueueHandout) {
        if worker.acknowledge(handout.delivery) { jobs.finished(handout.record) }
    }

    /// New jobs take the offsets of earlier ones, whose workers then come back.
    private func reuseOffsets(after pauseMs: UInt64) {
        let old = jobs.receipts
        publish(dice.pick(3...8))
        site.cluster.run(forMs: pauseMs)
        _ = receive(20)
        for handout in old { acknowledge(handout) }
    }

    private func finish() {
        guard failures.isEmpty else { return }
        for _ in 0..<4 {
            site.cluster.run(forMs: RecoveryWorker.ackWaitMs)
            for handout in receive(100) { acknowledge(handout) }
        }
        if let failure = jobs.failure(lost: worker.state.lost) { failures.append(failure) }
    }

    // MARK: Unclean elections

    private func electUncleanly() {
        guard let straggler = site.stopFollower() else { return fail("liveness", "the partition has no follower") }
        let end = site.end
        publish(dice.pick(2...10))
        for _ in 0..<dice.pick(1...3) { work() }
        let state = worker.state
        guard site.elect(straggler) else { return fail("liveness", "the unclean election fails") }
        jobs.cut(at: end, state: state)
        worker.learnPast()
        reuseOffsets(after: dice.chance(0.5) ? 0 : 4 * RecoverySite.reviewMs)
    }

    // MARK: Restores

    private func restore() {
        checkRestoredAnswers()
        let (batches, saved, savedJobs) = (site.batches(), worker.state, jobs)
        let offsets = (batches.first?.baseOffset ?? site.end)..<site.end
        publish(dice.pick(1...6))
        _ = receive(20)
        jobs.rewind(to: savedJobs)

        let origin = TopicOrigin(.init(id: site.partition.topic, offsets: [offsets]), earlier: [])
        site = RecoverySite(seed: dice.pick(0...UInt64.max), retentionMs: 0, origin: origin, nowMs: site.cluster.nowMs)
        guard site.restore(batches, from: offsets.lowerBound) else { return fail("liveness", "the restore fails") }
        var state = saved
        state.adopt(LogCuts())
        state.truncate(to: offsets.upperBound)
        state.loseRecords(before: offsets.lowerBound)
        _ = site.write(state.encoded, to: RecoverySite.stateKey, if: .none)
        site.markOwned()
        worker = worker.successor(at: site, seed: dice.pick(0...UInt64.max))
        reuseOffsets(after: 0)
        checkLateCopy(before: offsets.lowerBound)
    }

    /// Restores the log as a topic with a retention, long after its records have passed that.
    private func checkRestoredAnswers() {
        let (batches, retentionMs) = (site.batches(), 8 * RecoverySite.reviewMs)
        guard let first = batches.first else { return }
        let times = batches.flatMap { [$0.appendedMs, $0.appendedMs + 1] }.filter { $0 > first.appendedMs }
        // The saved cluster may free these batches at any moment, so its answers are taken from them.
        let before = times.map { ms in batches.first { $0.appendedMs >= ms }?.baseOffset ?? batches.last?.endOffset }
        let origin = TopicOrigin(.init(id: site.partition.topic, offsets: [first.baseOffset..<site.end]), earlier: [])
        let late = RecoverySite(
            seed: dice.pick(0...UInt64.max), retentionMs: retentionMs, origin: origin,
            nowMs: site.cluster.nowMs + 2 * retentionMs)
        guard late.restore(batches, from: first.baseOffset) else { return fail("liveness", "the restore fails") }
        late.cluster.run(forMs: retentionMs / 2)
        guard late.batches().suffix(batches.count).map(\.payload) == batches.map(\.payload) else {
            return fail("restored records", "retention deletes records right after their restore")
        }
        if times.map({ late.find(.time($0))?.offset }) != before {
            fail("restored times", "a search by time gives another answer after the restore")
        }
        late.cluster.run(forMs: retentionMs)
        if !late.batches().isEmpty { fail("retention", "restored records outlast a whole retention") }
    }

    /// A redriven job has only its copy, and its queue is not served until long after the expiry that names the copy.
    private func checkLateCopy(before first: Offset) {
        guard let (offset, record) = jobs.finishedJob(before: first) else { return }
        if worker.redrive(record, at: offset, copyExpiryMs: site.cluster.wallMs - dice.pick(1...30) * Self.dayMs) {
            jobs.reopened(record)
        }
    }

    // MARK: Retries

    /// The response of a publish is lost, and its job is finished and freed before the retry.
    private func retryLate() {
        let (record, sinceMs, producerID) = (jobs.nextRecord(), site.cluster.wallMs, dice.pick(1...UInt64.max))
        guard let batch = try? RecordBatch(records: [record], producerID: producerID), let offset = site.append(batch)
        else { return fail("liveness", "a publish fails") }
        jobs.published(record, at: offset)
        for _ in 0..<dice.pick(1...2) {
            site.cluster.run(forMs: dice.pick(0...2 * RecoverySite.producerAgeMs))
            for handout in receive(100) { acknowledge(handout) }
        }
        site.cluster.run(forMs: 3 * RecoverySite.reviewMs)
        guard let log = site.find(.time(sinceMs)), let memory = site.find(LostPublish.forgottenQuery),
            !LostPublish.mayBeForgotten(sinceMs: sinceMs, in: log, forgottenMs: memory.appendedMs)
        else { return }
        var publish = LostPublish([record], producerID: producerID, rank: nil, partitions: 1)
        for found in site.batches() { try? publish.locateRecords(in: found, of: 0) }
        for (_, missing) in (try? publish.missingBatches()) ?? [] {
            if let again = site.append(missing), again != offset {
                fail("once", "a retry stores the record of offset \(offset) again at \(again)")
            }
        }
    }
}
