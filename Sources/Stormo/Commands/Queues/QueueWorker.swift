import CommandKit
import StormoClient
import Synchronization
import Wire
import WireTransport

/// Takes a queue's messages one at a time, runs a command for each, and settles the message by the command's exit code.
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
        var running: GuardedCommand?
        var isAborted = false
    }

    private let client: StormoClient
    private let queue: String
    private let settings: QueueConfiguration
    private let command: [String]
    private let state = Mutex(State())

    init(client: StormoClient, queue: QueueInfo, command: [String]) {
        self.client = client
        self.queue = queue.name
        settings = queue.configuration
        self.command = command
    }

    var tally: Tally { state.withLock(\.tally) }

    /// Whether a command is running.
    var isBusy: Bool { state.withLock { $0.running != nil } }

    /// Handles `count` messages. Cancellation ends it after the present message is settled.
    func run(count: Int) async throws {
        for _ in 0..<count {
            guard let message = try await nextMessage() else { return }
            try await Task { try await handle(message) }.value
        }
    }

    /// Stops the running command. Its message goes back to the queue, and the attempt does not count.
    func abort() async {
        let running = state.withLock { state in
            state.isAborted = true
            return state.running
        }
        await running?.stop(graceMs: Self.stopGraceMs)
    }

    /// Waits through failures of the cluster. Returns nil when the task is cancelled.
    private func nextMessage() async throws(QueueError) -> QueueMessage? {
        var pause = Backoff(pauseMs: Self.retryPauseMs)
        while !Task.isCancelled {
            do {
                let messages = try await client.receive(
                    from: queue, waitMs: QueueLimits.waitMsMax, ackWaitMs: settings.ackWaitMs)
                if let message = messages.first { return message }
            } catch {
                if Task.isCancelled { break }
                guard error.isTransient else { throw error }
                if pause.failures == 0 { Console.error("stormo: \(error); trying again") }
                try? await Task.sleep(for: .milliseconds(pause.nextMs()))
            }
        }
        return nil
    }

    private func handle(_ message: QueueMessage) async throws {
        let receipts = [message.receipt]
        let running: GuardedCommand
        do {
            running = try GuardedCommand.start(
                command, variables: MessageVariables.of(message, queue: queue, topic: settings.topic),
                input: message.record.value, deadlineMs: deadlineMs(from: SystemClock.monotonicMs))
        } catch {
            _ = try? await client.release(receipts, in: queue)
            throw error
        }
        state.withLock { $0.running = running }
        let extending = Task { await keepExtending(message, for: running) }
        let exit = await running.wait()
        extending.cancel()
        let isAborted = state.withLock { state in
            state.running = nil
            if exit == .code(0) { state.tally.succeeded += 1 } else { state.tally.failed += 1 }
            return state.isAborted
        }
        if exit == .code(0) {
            try await settle(message) { () throws(QueueError) in try await client.ack(receipts, in: queue) }
        } else if isAborted {
            _ = try? await client.release(receipts, in: queue)
        } else {
            let reason = "\(command[0]) ended with \(exit)"
            report(message, reason)
            try await settle(message) { () throws(QueueError) in
                try await client.nack(receipts, in: queue, reason: reason)
            }
        }
    }

    /// When the command must be dead if the message was taken or extended at `ms`. The margin covers the delay of a delivery.
    private func deadlineMs(from ms: UInt64) -> UInt64 { ms + settings.ackWaitMs * 9 / 10 }

    /// Extends the message's deadline and the command's until it is cancelled, and stops the command if the message is lost.
    private func keepExtending(_ message: QueueMessage, for running: GuardedCommand) async {
        let intervalMs = settings.ackWaitMs / 4
        var pauseMs = intervalMs
        while (try? await Task.sleep(for: .milliseconds(pauseMs))) != nil {
            let sentMs = SystemClock.monotonicMs
            do {
                guard try await client.extend([message.receipt], in: queue, ackWaitMs: settings.ackWaitMs).isEmpty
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
        let untilMs = SystemClock.monotonicMs + settings.ackWaitMs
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
            "stormo: message \(message.position.partition)@\(message.position.offset), attempt \(message.attempt): \(text)"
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
