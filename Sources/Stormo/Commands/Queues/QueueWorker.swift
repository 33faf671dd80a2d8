import CommandKit
import Settings
import StormoClient
import Synchronization
import Wire
import WireTransport

/// Takes messages from queues, runs a command for each, and settles the message by the command's exit code.
final class QueueWorker: Sendable {
    /// The time between SIGTERM and SIGKILL for a command that must stop, in ms.
    static let stopGraceMs: UInt64 = 5_000
    /// Pauses between attempts while the cluster fails, in ms.
    private static let retryPauseMs: ClosedRange<UInt64> = 50...1_000

    /// How the commands have ended.
    struct Tally: Encodable, Sendable {
        var succeeded = 0
        var failed = 0
    }

    private struct State {
        var tally = Tally()
        /// Receives that were begun.
        var begun = 0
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
        ackWaitMs = queues.reduce(QueueLimits.ackWaitMs.upperBound) { min($0, $1.configuration.ackWaitMs) }
    }

    var tally: Tally { state.withLock(\.tally) }

    /// Whether a command is running.
    var isBusy: Bool { state.withLock { !$0.running.isEmpty } }

    /// Handles `count` messages. Cancellation and errors end it after the present messages are settled.
    func run(count: Int, concurrency: Int) async throws {
        try await withThrowingDiscardingTaskGroup { group in
            for _ in 0..<concurrency {
                group.addTask { [self] in
                    while state.withLock({ exchange(&$0.begun, with: $0.begun + 1) }) < count {
                        guard let (message, queue) = try await nextMessage() else { return }
                        try await Task { try await handle(message, of: queue) }.value
                    }
                }
            }
        }
    }

    /// Stops the running commands. Their messages go back to their queues, and the attempts do not count.
    func abort() async {
        let running = state.withLock { state in
            state.isAborted = true
            return Array(state.running.values)
        }
        await withDiscardingTaskGroup { group in
            for command in running { group.addTask { await command.stop(graceMs: Self.stopGraceMs) } }
        }
    }

    /// Waits through failures of the cluster. Returns nil when the task is cancelled.
    private func nextMessage() async throws(QueueError) -> (QueueMessage, QueueInfo)? {
        var pause = Backoff(pauseMs: Self.retryPauseMs)
        while !Task.isCancelled {
            do {
                let found = try await client.receive(
                    fromFirstOf: queues.map(\.name), waitMs: QueueLimits.waitMsMax, ackWaitMs: ackWaitMs)
                if let message = found?.messages.first, let queue = queues.first(where: { $0.name == found?.queue }) {
                    return (message, queue)
                }
            } catch {
                if Task.isCancelled { break }
                guard error.isTransient else { throw error }
                if pause.failures == 0 { Console.error("stormo: \(error); trying again") }
                try? await Task.sleep(for: .milliseconds(pause.nextMs()))
            }
        }
        return nil
    }

    private func handle(_ message: QueueMessage, of info: QueueInfo) async throws {
        let (receipts, queue, settings) = ([message.receipt], info.name, info.configuration)
        let running: GuardedCommand
        do {
            running = try GuardedCommand.start(
                command, variables: MessageVariables.of(message, queue: queue, topic: settings.topic),
                input: message.record.value, deadlineMs: deadlineMs(from: SystemClock.monotonicMs))
        } catch {
            _ = try? await client.release(receipts, in: queue)
            throw error
        }
        state.withLock { $0.running[message.receipt] = running }
        let extending = Task { await keepExtending(message, in: queue, for: running) }
        let limiting = Task { await enforceLimit(on: running, settings) }
        let exit = await running.wait()
        extending.cancel()
        limiting.cancel()
        let failure = await limiting.value ?? (exit == .code(0) ? nil : "ended with \(exit)")
        let isAborted = state.withLock { state in
            state.running[message.receipt] = nil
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

    /// Stops a command that runs too long, and returns why. At the queue's own limit another worker gets the message, so the
    /// command has no time to clean up beyond that.
    private func enforceLimit(on running: GuardedCommand, _ settings: QueueConfiguration) async -> String? {
        let queueMs = settings.runMsMax ?? .max
        let ms = min(limitMs ?? .max, queueMs)
        guard ms < .max, (try? await Task.sleep(for: .milliseconds(ms))) != nil else { return nil }
        await running.stop(graceMs: min(Self.stopGraceMs, queueMs - ms))
        return "exceeded its time limit of \(Quantity.durationText(ms))"
    }

    /// When the command must be dead if the message was taken or extended at `ms`. The margin covers the delay of a delivery.
    private func deadlineMs(from ms: UInt64) -> UInt64 { ms + ackWaitMs * 9 / 10 }

    /// Extends the message's deadline and the command's until it is cancelled, and stops the command if the message is lost.
    private func keepExtending(_ message: QueueMessage, in queue: String, for running: GuardedCommand) async {
        let intervalMs = ackWaitMs / 4
        var pauseMs = intervalMs
        while (try? await Task.sleep(for: .milliseconds(pauseMs))) != nil {
            let sentMs = SystemClock.monotonicMs
            do {
                guard try await client.extend([message.receipt], in: queue, ackWaitMs: ackWaitMs).isEmpty
                else { break }
                running.setDeadline(deadlineMs(from: sentMs))
                pauseMs = intervalMs
            } catch {
                guard error.isTransient else { break }
                pauseMs = min(intervalMs, Self.retryPauseMs.upperBound)
            }
        }
        guard !Task.isCancelled else { return }
        report(message, "this worker no longer holds it, and stops the command")
        await running.stop(graceMs: Self.stopGraceMs)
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
