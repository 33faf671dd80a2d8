import Wire

/// One client's turn at a lock, in which each release passes the lock to the client's next waiter. Other clients never see it free
/// meanwhile, so a turn is bounded, and a pause follows it.
struct LockTurn {
    static let lengthMsMax: UInt64 = 500
    static let handoversMax = 32
    /// The time in which another client hears of a release and asks for the lock, in ms. The time of a write is added to the least.
    static let pauseMs: ClosedRange<UInt64> = 10...200

    private var lease: (token: Ballot, version: Ballot)?
    private var startMs: UInt64 = 0
    private var handovers = 0
    private var writeMs: UInt64 = 0

    /// Whether a task of this client was the last to acquire the lock, as far as the client knows.
    var isHeld: Bool { lease != nil }

    /// Records an acquisition, whose write took `writeMs`.
    mutating func acquire(token: Ballot, version: Ballot, isHandover: Bool, writeMs: UInt64, nowMs: UInt64) {
        (lease, self.writeMs) = ((token, version), writeMs)
        if isHandover { handovers += 1 } else { (startMs, handovers) = (nowMs, 0) }
    }

    /// Records a release. Returns nil if it must free the lock.
    mutating func release(token: Ballot, nowMs: UInt64) -> LockHandover? {
        guard lease?.token == token, let version = lease.take()?.version, handovers < Self.handoversMax,
            nowMs < startMs + Self.lengthMsMax
        else { return nil }
        return LockHandover(replacing: version)
    }

    /// Ends the turn before an ordinary acquisition, and returns the milliseconds that this must wait.
    mutating func end() -> UInt64 {
        defer { self = LockTurn() }
        return handovers == 0 ? 0 : min(Self.pauseMs.lowerBound + writeMs, Self.pauseMs.upperBound)
    }
}
