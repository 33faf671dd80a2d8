import Wire

/// A client's session at one node. After any failure it opens a new one with all subjects. Times are local.
struct SignalLink {
    /// At most one change and one request for signals are under way.
    private struct Session {
        let id: UInt64
        /// The requests of each kind that have succeeded.
        var changes: UInt64 = 0
        var polls: UInt64 = 0
        /// Subjects that the next change adds or removes.
        var unsent: Set<UInt64>
        /// The newest follower that the change under way covers.
        var changing: UInt64?
        var isPolling = false
    }

    private enum State {
        case closed(untilMs: UInt64)
        case open(Session)
    }

    /// How long a request waits for signals. A node that hangs is noticed this much later.
    private static let waitMs: UInt32 = 2_000

    let node: NodeID
    /// The node has the subjects of the followers up to this one.
    private(set) var registered: UInt64 = 0
    /// Since when signals of the node are being missed.
    private(set) var lostMs: UInt64?
    private var state = State.closed(untilMs: 0)
    private var backoff = Backoff(pauseMs: 50...500)

    init(node: NodeID) { self.node = node }

    var sessionID: UInt64? { if case .open(let session) = state { session.id } else { nil } }

    mutating func markChanged(_ subjects: [UInt64]) { update { $0.unsent.formUnion(subjects) } }

    /// Returns the requests that can be sent now. `followers` has those of each subject.
    mutating func startRequests(
        followers: [UInt64: [UInt64]], newest: UInt64, random: inout SplitMix64, nowMs: UInt64
    ) -> [Message] {
        if case .closed(let untilMs) = state, nowMs >= untilMs {
            state = .open(Session(id: random.next(), unsent: Set(followers.keys)))
        }
        var requests: [Message] = []
        update { session in
            if session.changing == nil, !session.unsent.isEmpty {
                let subjects = exchange(&session.unsent, with: []).sorted()
                let change = ChangeInterests(
                    session: session.id, sequence: session.changes, added: subjects.filter { followers[$0] != nil },
                    removed: subjects.filter { followers[$0] == nil })
                session.changing = newest
                requests.append(.changeInterests(change))
            }
            if session.changes > 0, !exchange(&session.isPolling, with: true) {
                requests.append(
                    .signalRequest(.init(session: session.id, sequence: session.polls, waitMs: Self.waitMs)))
            }
        }
        return requests
    }

    /// Returns whether the change has opened the session.
    mutating func confirmChange() -> Bool {
        guard case .open(let session) = state else { return false }
        (registered, lostMs) = (session.changing ?? registered, nil)
        update { ($0.changes, $0.changing) = ($0.changes + 1, nil) }
        return session.changes == 0
    }

    mutating func confirmPoll() {
        backoff.reset()
        update { ($0.polls, $0.isPolling) = ($0.polls + 1, false) }
    }

    /// Returns whether the node was heard until now.
    mutating func fail(jitter: UInt64, nowMs: UInt64) -> Bool {
        state = .closed(untilMs: nowMs + backoff.pause(jitter: jitter))
        defer { lostMs = lostMs ?? nowMs }
        return lostMs == nil
    }

    private mutating func update(_ change: (inout Session) -> Void) {
        guard case .open(var session) = state else { return }
        // The set of subjects is changed in place only if the state has let go of it.
        state = .closed(untilMs: 0)
        change(&session)
        state = .open(session)
    }
}
