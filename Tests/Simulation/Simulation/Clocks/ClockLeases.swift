import Wire

/// Leases that serving nodes grant, with the true times at which they may and must have ended.
struct ClockLeases {
    private struct Lease {
        let versionMs: UInt64
        let expiryMs: UInt64
        let trueEndMs: UInt64
        /// `slackMs` when it was granted.
        let slackMs: UInt64
        /// The cluster's time at which a node first found it ended.
        var endedMs: UInt64?
    }

    /// How far the times of two serving nodes may differ.
    private static let driftMs: UInt64 = 600

    var ttlsMs: [UInt64] = [2_000, 8_000, 14_000, 3_600_000, 40 * 86_400_000]
    private var leases: [Lease] = []
    private var nextGrantMs: UInt64 = 0
    /// The sum of what starts may have cost: a node knows only roughly which time its earlier run has reached.
    private var slackMs: UInt64 = 0
    private var dice: Dice

    init(seed: UInt64) { dice = Dice(seed: seed, 3) }

    mutating func recordStart() { slackMs += 2_000 }

    mutating func forget() { leases = [] }

    /// Grants a lease if one is due, and returns what is wrong with a serving node's view of the others.
    mutating func serve(atMs timeMs: UInt64, steps: TimeSteps, trueMs: UInt64) -> Failure? {
        if trueMs >= nextGrantMs {
            let ttlMs = ttlsMs[dice.pick(0...ttlsMs.count - 1)]
            leases.append(
                Lease(versionMs: timeMs, expiryMs: timeMs + ttlMs, trueEndMs: trueMs + ttlMs, slackMs: slackMs))
            nextGrantMs = trueMs + dice.pick(100...2_000 as ClosedRange<UInt64>)
            if leases.count > 24 { leases.remove(at: dice.pick(0...11)) }
        }
        for (index, lease) in leases.enumerated() {
            let endMs = steps.endMs(of: lease.expiryMs, setAtMs: lease.versionMs)
            if let endedMs = lease.endedMs {
                guard endMs > max(timeMs, endedMs + Self.driftMs) else { continue }
                return Failure(check: "revival", detail: "an ended lease lasts for another \(endMs - timeMs) ms")
            }
            guard endMs <= timeMs else { continue }
            leases[index].endedMs = timeMs
            if lease.trueEndMs > trueMs + 2 * Self.driftMs + slackMs - lease.slackMs {
                return Failure(check: "early end", detail: "a lease ends \(lease.trueEndMs - trueMs) ms early")
            }
        }
        return nil
    }

    /// Whether a lease lasts although its true end lies before `trueMs`.
    func hasOverdue(beforeMs trueMs: UInt64) -> Bool { leases.contains { $0.endedMs == nil && $0.trueEndMs < trueMs } }
}
