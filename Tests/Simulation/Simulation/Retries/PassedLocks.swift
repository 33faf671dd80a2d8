import Wire

/// Clients acquire, renew, release and pass on one lock, often too late. Each holder's token must exceed all earlier ones.
final class PassedLocks {
    private static let ttlMs: UInt64 = 1_000

    private unowned let run: RetryRun
    private var holdings: [(token: Ballot, version: Ballot)] = []

    init(run: RetryRun) { self.run = run }

    var failures: [Failure] {
        let tokens = holdings.sorted { $0.version < $1.version }.map(\.token)
        return zip(tokens, tokens.dropFirst()).filter { $0 >= $1 }.map {
            Failure(check: "fencing", detail: "the token \($1) was granted after \($0)")
        }
    }

    func step() {
        var change = RegisterChange.acquire(owner: "first", ttlMs: Self.ttlMs)
        var handover: LockHandover?
        if let held = holdings.dropLast(run.pick(0...3) == 0 ? 1 : 0).last {
            switch run.pick(0...7) {
            case 0: change = .renew(token: held.token, ttlMs: Self.ttlMs)
            case 1: change = .release(token: held.token)
            case 2...5: handover = LockHandover(replacing: held.version)
            default: break
            }
        }
        change = handover?.change(to: "next", ttlMs: Self.ttlMs) ?? change
        run.send(.writeRequest(WriteRequest(key: .system("lock/passed"), consistency: .serial, change: change))) {
            [self] in
            guard case .writeAnswer(let answer)? = $0, answer.applied, let version = answer.version else { return }
            if let handover { holdings.append((handover.token, version)) }
            if case .acquire = change { holdings.append((version, version)) }
        }
    }
}
