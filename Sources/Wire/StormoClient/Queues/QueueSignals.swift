import Logging
import QueueCore
import Synchronization
import Wire
import WireTransport

/// Runs the `SignalFeed` of a client: it sends the requests, and passes signals and catch-ups to the queues' engines.
final class QueueSignals: Sendable {
    private struct State {
        var feed = SignalFeed(seed: .random(in: 0 ... .max))
        var engines: [UInt64: QueueEngine] = [:]
        var lastFollower: UInt64 = 0
        /// Runs while there are followers.
        var ticker: Task<Void, Never>?
        var failures: [NodeID: ClientError] = [:]
    }

    /// A node gets a fifth of this to respond. A slow one must not lose its session, whose catch-ups would slow it further.
    private static let timeoutMs: UInt64 = 10_000

    private let router: RouterEngine
    private let state = Mutex(State())
    private let isHearing = Atomic(true)

    init(router: RouterEngine) { self.router = router }

    /// See `SignalFeed.hearsEveryQuorum`.
    var hearsEveryQuorum: Bool { isHearing.load(ordering: .relaxed) }

    /// Returns the number of the new follower.
    func follow(_ subjects: [UInt64], for engine: QueueEngine) -> UInt64 {
        state.withLock { state in
            if state.ticker == nil {
                handle(tick, &state)
                state.ticker = Task.detached {
                    while (try? await Task.sleep(for: .milliseconds(SignalFeed.tickMs))) != nil {
                        self.handle(self.tick)
                    }
                }
            }
            state.lastFollower += 1
            state.engines[state.lastFollower] = engine
            handle(.follow(state.lastFollower, subjects: subjects), &state)
            return state.lastFollower
        }
    }

    func unfollow(_ follower: UInt64) {
        state.withLock { state in
            state.engines[follower] = nil
            handle(.unfollow(follower), &state)
            if state.engines.isEmpty { state.ticker.take()?.cancel() }
        }
    }

    private var tick: SignalFeed.Input {
        let cluster = router.cluster.withLock { $0 }
        return .tick(nodes: (cluster?.dataNodes ?? []).map { ($0, cluster?.state(of: $0) == .alive) })
    }

    private func handle(_ input: SignalFeed.Input) { state.withLock { handle(input, &$0) } }

    /// The tasks are detached, so that they carry no trace of the receive that happened to start them.
    private func handle(_ input: SignalFeed.Input, _ state: inout State) {
        for output in state.feed.handle(input, nowMs: SystemClock.monotonicMs) {
            switch output {
            case .send(let request, let node, let session):
                Task.detached { await self.send(request, to: node, in: session) }
            case .signal(let follower, let signals):
                let engine = state.engines[follower]
                Task.detached { if await engine?.observe(signals) == false { self.handle(.missed(follower)) } }
            case .catchUp(let follower, let readsLogs):
                let engine = state.engines[follower]
                if readsLogs { router.counters.count(.queuePolls) }
                Task.detached {
                    self.handle(.caughtUp(follower, hasSucceeded: await engine?.catchUp(readsLogs: readsLogs) ?? true))
                }
            case .pollingBegan(let node):
                let cause = state.failures[node] ?? Router.unexpectedAnswer
                router.logger.warning("waiting receives poll their queues, because a node sends no signals: \(cause)")
            }
        }
        isHearing.store(state.feed.hearsEveryQuorum, ordering: .relaxed)
    }

    private func send(_ request: Message, to node: NodeID, in session: UInt64) async {
        let waitMs: UInt64 = if case .signalRequest(let poll) = request { UInt64(poll.waitMs) } else { 0 }
        do throws(ClientError) {
            let response = try await router.send(
                request, to: .primary(node), safety: .repeatable, timeoutMs: Self.timeoutMs, waitMs: waitMs)
            handle(.response(session: session, response))
        } catch .closed {
            // Each engine finds the client closed, and ends its receives.
            for engine in state.withLock({ Array($0.engines.values) }) { await engine.verify() }
            handle(.response(session: session, nil))
        } catch {
            state.withLock { $0.failures[node] = error }
            handle(.response(session: session, nil))
        }
    }
}
