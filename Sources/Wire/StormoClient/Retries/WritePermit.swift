import Synchronization
import Wire

/// Confines the writes that a task makes for one request to a time, so that another process can take the request over after it. It also
/// records what those writes have done.
package final class WritePermit: Sendable {
    /// Returns a later limit, or the error for the writes that wait for one. It runs outside the permit.
    package typealias Renewal = @Sendable () async -> Result<UInt64, ClientError>

    /// What the writes have done so far.
    package struct Use: Sendable {
        /// The millisecond of the cluster's time after which none of them takes effect.
        package fileprivate(set) var settledMs: UInt64 = 0
        /// Whether one is known to have taken effect.
        package fileprivate(set) var hasApplied = false
        /// Whether one was not sent because the permit was revoked.
        package fileprivate(set) var wasDenied = false
    }

    private struct State {
        var untilMs: UInt64
        var use = Use()
        var isRevoked = false
        /// Nil unless a renewal runs.
        var waiting: [@Sendable (ClientError?) -> Void]?
    }

    /// The permit of the present task. Calls that take a completion need it passed on where they leave the task.
    @TaskLocal package static var current: WritePermit?

    /// The error of a write after ``revoke()``.
    package static let denial = ClientError.refused(.boundPassed, "this attempt at the request may no longer write")

    private let state: Mutex<State>
    private let renewal: Renewal

    /// `untilMs` is the millisecond of the cluster's time by which every write must have taken effect or failed.
    package init(untilMs: UInt64, renewal: @escaping Renewal) {
        state = Mutex(State(untilMs: untilMs))
        self.renewal = renewal
    }

    /// Refuses all further writes.
    package func revoke() { state.withLock { $0.isRevoked = true } }

    /// Ends the request. Tasks that have inherited the permit and outlive it work for other requests, so it confines them no longer.
    package func end() -> Use {
        state.withLock { state in
            (state.untilMs, state.isRevoked) = (.max, false)
            return state.use
        }
    }

    /// Whether a write may be sent that can take effect until `ms`.
    func admitWrite(settledAtMs ms: UInt64) -> Bool {
        state.withLock { state in
            guard ms <= state.untilMs, !state.isRevoked else { return false }
            state.use.settledMs = max(state.use.settledMs, ms)
            return true
        }
    }

    func recordApplied() { state.withLock { $0.use.hasApplied = true } }

    /// Renews the permit in the background if it ends before `ms`, so that a write until then does not have to wait.
    func renew(ifEndingBefore ms: UInt64) {
        if state.withLock({ $0.untilMs < ms && !$0.isRevoked }) { renew { _ in } }
    }

    /// Calls `completion` once, on any thread: with nil when the permit lasts longer.
    func renew(_ completion: @escaping @Sendable (ClientError?) -> Void) {
        let count: Int? = state.withLock { state in
            state.use.wasDenied = state.use.wasDenied || state.isRevoked
            guard !state.isRevoked else { return nil }
            state.waiting = (state.waiting ?? []) + [completion]
            return state.waiting?.count
        }
        if count == nil { completion(Self.denial) }
        if count == 1 { Task.detached { self.finishRenewal(await self.renewal()) } }
    }

    private func finishRenewal(_ result: Result<UInt64, ClientError>) {
        let (waiting, error) = state.withLock { state in
            var error: ClientError?
            switch result {
            case .success(let ms): state.untilMs = max(state.untilMs, ms)
            case .failure(let failure): error = failure
            }
            if error == Self.denial, state.untilMs != .max { (state.isRevoked, state.use.wasDenied) = (true, true) }
            return (state.waiting.take() ?? [], state.untilMs == .max ? nil : error)
        }
        for completion in waiting { completion(error) }
    }
}

extension Message {
    /// Whether this request changes what the cluster stores.
    var isChange: Bool {
        switch self {
        case .writeRequest, .namedWrite, .produce, .createTopic, .alterTopic, .deleteTopic, .deleteIncarnation: true
        case .transact(let request): request.hasEffects
        default: false
        }
    }

    /// Whether this response to a change says that it took effect.
    var confirmsChange: Bool {
        switch self {
        case .writeAnswer(let answer): answer.applied
        case .transacted(let outcome): outcome.failures.isEmpty
        default: true
        }
    }
}
