import Wire

/// When the keys of a watch expire, in bounded memory. No replica reports an expiry, so the watch has to read each key in time.
///
/// It holds the earliest expiries. Every other one lies at or after `horizonMs`, or ahead of the running sweep. A sweep is a scan
/// of the prefix that starts at the horizon. All times are the cluster's.
struct WatchedExpiries {
    private struct Sweep {
        /// Tells its pages from those of a sweep that a reset has ended.
        let start: HybridTime
        /// Keys that expired earlier have been read already.
        let fromMs: UInt64
        /// Where the next page begins; nil while a page is being read.
        var after: [UInt8]?
    }

    /// One page of a sweep.
    struct Page {
        let sweep: HybridTime
        let after: [UInt8]
    }

    private let keysMax: Int
    private var keys = DueKeys()
    private var horizonMs = UInt64.max
    private var sweep: Sweep?
    private var pausedUntilMs: UInt64 = 0

    init(keysMax: Int) { self.keysMax = keysMax }

    /// When a key or a page is due next.
    var nextMs: UInt64 { min(keys.nextMs, nextPageMs) }

    /// The earliest expiry that may not have been noticed.
    var oldestMs: UInt64 { min(keys.nextMs, horizonMs, sweep?.fromMs ?? .max) }

    private var nextPageMs: UInt64 {
        guard let sweep else { return max(horizonMs, pausedUntilMs) }
        return sweep.after == nil ? .max : pausedUntilMs
    }

    /// Records the result of a read. The reads of a key follow each other, so it replaces the earlier ones.
    mutating func replace(_ key: Key, with cell: Cell, _ steps: TimeSteps) {
        keys.set(key, dueMs: nil)
        add(key, cell, steps)
    }

    /// Records an item of a scan. It may be older than the last read, so it postpones nothing.
    mutating func add(_ key: Key, _ cell: Cell, _ steps: TimeSteps) {
        guard let expiryMs = steps.endMs(of: cell), case .value = cell.content else { return }
        keys.schedule(key, byMs: expiryMs)
        if keys.count > keysMax { horizonMs = min(horizonMs, keys.removeLatest()) }
    }

    mutating func popExpired(nowMs: UInt64) -> Key? { keys.popFirst(dueBy: nowMs) }

    /// Returns the page to scan, if one is due.
    mutating func startPage(now: HybridTime) -> Page? {
        guard now.milliseconds >= nextPageMs else { return nil }
        var running = sweep ?? Sweep(start: now, fromMs: exchange(&horizonMs, with: .max), after: [])
        let after = running.after.take() ?? []
        sweep = running
        return Page(sweep: running.start, after: after)
    }

    /// Returns the keys of the page that have expired since the horizon.
    mutating func finish(_ page: Page, with answer: ScanAnswer, _ steps: TimeSteps, nowMs: UInt64) -> [Key] {
        guard let running = sweep, running.start == page.sweep else { return [] }
        for item in answer.items { add(item.key, item.cell, steps) }
        sweep?.after = answer.resumeAfter
        if answer.resumeAfter == nil {
            sweep = nil
            // Sweeps take half of the time at most. The cap is for a sweep that an outage has prolonged.
            pausedUntilMs = nowMs + min(nowMs - min(nowMs, running.start.milliseconds), 10_000)
        }
        return answer.items.filter {
            $0.cell.content == .tombstone && (steps.endMs(of: $0.cell) ?? 0) >= running.fromMs
        }
        .map(\.key)
    }

    mutating func retry(_ page: Page, atMs: UInt64) {
        guard sweep?.start == page.sweep else { return }
        sweep?.after = page.after
        pausedUntilMs = atMs
    }
}
