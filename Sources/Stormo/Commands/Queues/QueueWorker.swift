import CommandKit
import Settings
import StormoClient
import Synchronization
import Wire
import WireTransport

/// Takes messages from queues, runs a command for each, and settles the message by the command's exit code.
final class QueueWorker: Sendable {
    /// Pauses between attempts while the cluster fails, in ms.
    private static let retryPauseMs: ClosedRange<UInt64> = 50...1_000
    /// An isolated job begins only after the last receive has returned, so the wait is short.
    private static let receiveWaitMs: UInt64 = 2_000
    /// How often the deadlines of waiting jobs are checked.
    private static let tickMs = 20

    /// How the commands have ended.
    struct Tally: Encodable, Sendable {
        var succeeded = 0
        var failed = 0
    }

    private struct State {
        var tally = Tally()
        /// The first error that stopped the worker.
        var failure: (any Error)?
        var running: [QueueReceipt: GuardedCommand] = [:]
        var isAborted = false
    }

    private let client: StormoClient
    private let queues: [QueueInfo]
    private let command: [String]
    private let limitMs: UInt64?
    /// The shortest of the queues' settings, since one receive serves them all.
    private let ackWaitMs: UInt64
    private let state = Mutex(State())

    init(client: StormoClient, queues: [QueueInfo], command: [String], limitMs: UInt64?) {
        (self.client, self.queues, self.command, self.limitMs) = (client, queues, command, limitMs)
        ackWaitMs = queues.reduce(QueueLimits.ackWaitMs.upperBound) {
            // No job can be held for an ack wait of zero, so the default stands in.
            let settings = $1.configuration
            return min($0, settings.ackWaitMs > 0 ? settings.ackWaitMs : QueueConfiguration(topic: "").ackWaitMs)
        }
    }

    var tally: Tally { state.withLock(\.tally) }

    /// Whether a command is running.
    var isBusy: Bool { state.withLock { !$0.running.isEmpty } }

    /// Handles `count` messages. Cancellation and errors end it after the present messages are settled.
    func run(count: Int, concurrency: Int) async throws {
        let (inputs, inbox) = AsyncStream.makeStream(of: WorkerSlots.Input.self)
        // Cancellation would end the stream, so a task of its own reads it.
        let driving = Task { await drive(WorkerSlots(concurrency: concurrency, count: count), inputs, inbox) }
        await withTaskCancellationHandler {
            await driving.value
        } onCancel: {
            inbox.yield(.stop)
        }
        if let failure = state.withLock(\.failure) { throw failure }
    }

    private func drive(
        _ slots: WorkerSlots, _ inputs: AsyncStream<WorkerSlots.Input>,
        _ inbox: AsyncStream<WorkerSlots.Input>.Continuation
    ) async {
        var slots = slots
        var receiving: Task<Void, Never>?
        var isTicking = true
        inbox.yield(.tick)
        for await input in inputs {
            if case .stop = input { receiving?.cancel() }
            if case .tick = input { isTicking = false }
            for output in slots.handle(input, nowMs: SystemClock.monotonicMs) {
                let task = Task {
                    let result = await perform(output)
                    if state.withLock({ $0.failure != nil }) { inbox.yield(.stop) }
                    inbox.yield(result)
                }
                if case .receive = output { receiving = task }
            }
            if slots.isFinished { return }
            guard slots.needsTicks, !isTicking else { continue }
            isTicking = true
            Task {
                try? await Task.sleep(for: .milliseconds(Self.tickMs))
                inbox.yield(.tick)
            }
        }
    }

    private func perform(_ output: WorkerSlots.Output) async -> WorkerSlots.Input {
        switch output {
        case .receive(let max):
            do { return .received(try await receive(max: max)) } catch { recordFailure(error) }
            return .received([])
        case .start(let job):
            do { try await handle(job) } catch { recordFailure(error) }
            return .ended(job.message.receipt)
        case .extend(let job):
            let sentMs = SystemClock.monotonicMs
            let stale = try? await client.extend([job.message.receipt], in: job.queue, ackWaitMs: ackWaitMs)
            return .extended(job.message.receipt, sentMs: stale?.isEmpty == true ? sentMs : nil)
        case .release(let job):
            try? await settle(job.message) { () throws(QueueError) in
                try await client.release([job.message.receipt], in: job.queue)
            }
            return .ended(job.message.receipt)
        }
    }

    private func recordFailure(_ error: any Error) { state.withLock { $0.failure = $0.failure ?? error } }

    /// Stops the running commands. Their messages go back to their queues, and the attempts do not count.
    func abort() {
        state.withLock { state in
            state.isAborted = true
            for command in state.running.values { command.stop(graceMs: GuardCore.graceMs) }
        }
    }

    /// Waits through failures of the cluster. Returns no job when the task is cancelled.
    private func receive(max: Int) async throws(QueueError) -> [HeldJob] {
        var pause = Backoff(pauseMs: Self.retryPauseMs)
        while !Task.isCancelled {
            let waitEndMs = SystemClock.monotonicMs + Self.receiveWaitMs
            do {
                let found = try await client.receive(
                    fromFirstOf: queues.map(\.name), max: max, waitMs: Self.receiveWaitMs, ackWaitMs: ackWaitMs)
                guard let found else { break }
                // The response may have waited for a suspended process.
                let ms = min(SystemClock.monotonicMs, waitEndMs)
                return found.messages.map {
                    HeldJob(message: $0, queue: found.queue, ackWaitMs: ackWaitMs, takenMs: ms, renewedMs: ms)
                }
            } catch {
                if Task.isCancelled { break }
                guard error.isTransient else { throw error }
                if pause.failures == 0 { Console.error("stormo: \(error); trying again") }
                try? await Task.sleep(for: .milliseconds(pause.nextMs()))
            }
        }
        return []
    }

    private func handle(_ job: HeldJob) async throws {
        let (message, receipts, queue) = (job.message, [job.message.receipt], job.queue)
        if message.isAlone { report(message, "it runs alone, because earlier workers have died with it") }
        let failure: String?
        do { failure = try await runCommand(for: job) } catch {
            _ = try? await client.release(receipts, in: queue)
            throw error
        }
        let isAborted = state.withLock { state in
            if failure == nil { state.tally.succeeded += 1 } else { state.tally.failed += 1 }
            return state.isAborted
        }
        if failure == nil {
            try await settle(message) { () throws(QueueError) in try await client.ack(receipts, in: queue) }
        } else if isAborted {
            _ = try? await client.release(receipts, in: queue)
        } else if let failure {
            let reason = "\(command[0]) \(failure)"
            report(message, reason)
            try await settle(message) { () throws(QueueError) in
                try await client.nack(receipts, in: queue, reason: reason)
            }
        }
    }

    /// Returns when the job's command and its descendants have ended, with the reason if the attempt has failed.
    private func runCommand(for job: HeldJob) async throws -> String? {
        let message = job.message
        let topic = queues.first { $0.name == job.queue }?.configuration.topic ?? ""
        let running = try GuardedCommand.start(
            command, variables: MessageVariables.of(message, queue: job.queue, topic: topic),
            input: message.record.value, deadlineMs: job.deadlineMs)
        state.withLock { $0.running[message.receipt] = running }
        let extending = Task { await keepExtending(job, for: running) }
        let limiting = Task { await enforceLimit(of: job, on: running) }
        defer {
            extending.cancel()
            limiting.cancel()
            state.withLock { $0.running[message.receipt] = nil }
        }
        let end = try await running.wait()
        if let remark = end.remark { report(message, remark) }
        limiting.cancel()
        // A limit that has stopped only what the command left behind does not fail the attempt.
        if end.cause == .stopped, let exceeded = await limiting.value { return exceeded }
        return end.exit == .code(0) ? nil : "ended with \(end.exit)"
    }

    /// Stops a command that runs too long, and returns why. At the queue's own limit another worker gets the message, so the
    /// command has no time to clean up beyond that.
    private func enforceLimit(of job: HeldJob, on running: GuardedCommand) async -> String? {
        guard let shortestMs = [limitMs, job.message.runMsMax].compactMap(\.self).min() else { return nil }
        let queueMs = Self.remainingMs(until: job.runEndMs)
        let ms = min(shortestMs, queueMs)
        guard (try? await Task.sleep(for: .milliseconds(ms))) != nil else { return nil }
        running.stop(graceMs: min(GuardCore.graceMs, queueMs - ms))
        return "exceeded its time limit of \(Quantity.durationText(shortestMs))"
    }

    private static func remainingMs(until ms: UInt64) -> UInt64 { ms - min(ms, SystemClock.monotonicMs) }

    /// Extends the message's deadline and the command's until it is cancelled, and stops the command if the message is lost.
    private func keepExtending(_ job: HeldJob, for running: GuardedCommand) async {
        var job = job
        var pauseMs = Self.remainingMs(until: job.extensionDueMs)
        while (try? await Task.sleep(for: .milliseconds(pauseMs))) != nil {
            let sentMs = SystemClock.monotonicMs
            do {
                guard try await client.extend([job.message.receipt], in: job.queue, ackWaitMs: ackWaitMs).isEmpty
                else { break }
                job.renewedMs = sentMs
                running.setDeadline(job.deadlineMs)
                pauseMs = Self.remainingMs(until: job.extensionDueMs)
            } catch {
                guard error.isTransient else { break }
                pauseMs = min(ackWaitMs / 10, Self.retryPauseMs.upperBound)
            }
        }
        guard !Task.isCancelled else { return }
        report(job.message, "this worker no longer holds it, and stops the command")
        running.stop(graceMs: GuardCore.graceMs)
    }

    /// Repeats a settlement for as long as the message may still be with this worker. `send` returns the stale receipts.
    private func settle(
        _ message: QueueMessage, by send: () async throws(QueueError) -> [QueueReceipt]
    ) async throws(QueueError) {
        let untilMs = SystemClock.monotonicMs + ackWaitMs
        var pause = Backoff(pauseMs: Self.retryPauseMs)
        while true {
            do {
                if try await !send().isEmpty { report(message, "it is no longer with this worker") }
                return
            } catch {
                guard error.isTransient else { throw error }
                guard SystemClock.monotonicMs < untilMs else {
                    return report(message, "it may be delivered again: \(error)")
                }
                try? await Task.sleep(for: .milliseconds(pause.nextMs()))
            }
        }
    }

    private func report(_ message: QueueMessage, _ text: String) {
        Console.error(
            "stormo: message \(message.id), attempt \(message.attempt): \(text)"
        )
    }
}

extension QueueError {
    /// Whether the same request may succeed later.
    fileprivate var isTransient: Bool {
        switch self {
        case .cluster(.closed): false
        case .cluster(.refused(let code, _)): !code.isPermanent
        case .cluster: true
        default: false
        }
    }
}
