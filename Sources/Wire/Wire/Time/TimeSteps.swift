/// The spans that the cluster's time has skipped on the word of the hosts' clocks (docs/internals/time.md).
///
/// Those clocks may be wrong, so a step ages older cells and timers only after its probation, and only by the part that the clocks have
/// not taken back. Expiries are stored and sent unchanged, and whoever compares or shows one asks ``endMs(of:)``.
extension TimeSteps: Comparable {
    /// Beyond so many, the step that postpones least is forgotten.
    private static let countMax = 8

    /// Those of a cluster whose time has never stepped.
    package init() { self.init(changedMs: 0, steps: []) }

    /// The greater list holds. Lists of the same millisecond get an arbitrary order that all nodes share.
    package static func < (a: Self, b: Self) -> Bool {
        guard a.changedMs == b.changedMs else { return a.changedMs < b.changedMs }
        return a.steps.flatMap(\.numbers).lexicographicallyPrecedes(b.steps.flatMap(\.numbers))
    }

    // MARK: What has ended

    /// When a cell expires by the cluster's time; nil for never.
    @inline(__always)
    package func endMs(of cell: Cell) -> UInt64? {
        guard let expiryMs = cell.expiryMs, !steps.isEmpty else { return cell.expiryMs }
        return endMs(of: expiryMs, setAtMs: cell.version.time.milliseconds)
    }

    /// When a duration ends that was to end at `dueMs`.
    package func endMs(of dueMs: UInt64, setAtMs: UInt64) -> UInt64 {
        var (crossed, postponedMs) = (steps[firstIndex(after: setAtMs)...], dueMs)
        crossed = crossed.prefix { step in
            guard postponedMs > step.startMs else { return false }
            postponedMs = postponedMs.less(-Int64(clamping: step.lengthMs))
            return true
        }
        var earliestMs: UInt64 = 0
        for step in crossed where postponedMs >= step.settlesMs {
            (earliestMs, postponedMs) = (step.settlesMs, postponedMs.less(Int64(clamping: step.countedMs)))
        }
        return max(postponedMs, earliestMs)
    }

    /// The cell's bytes, or nil if it is a tombstone or has expired.
    package func value(of cell: Cell, atMs nowMs: UInt64) -> [UInt8]? {
        endMs(of: cell).map { $0 <= nowMs } == true ? nil : cell.value(atMs: 0)
    }

    /// The cell with its present expiry, for a reader that knows no steps. It must not be stored or postponed again.
    package func postponed(_ cell: Cell) -> Cell {
        var cell = cell
        cell.expiryMs = endMs(of: cell)
        return cell
    }

    /// How much of the skipped time does not count at `nowMs` for what was set at `setAtMs`.
    package func uncountedMs(since setAtMs: UInt64 = 0, atMs nowMs: UInt64) -> UInt64 {
        steps[firstIndex(after: setAtMs)...].reduce(0) { $0 + $1.uncountedMs(atMs: nowMs) }
    }

    /// The part of ``uncountedMs(since:atMs:)`` that will count unless the clocks take it back.
    package func doubtedMs(since setAtMs: UInt64 = 0, atMs nowMs: UInt64) -> UInt64 {
        steps[firstIndex(after: setAtMs)...].reduce(0) { $0 + (nowMs < $1.settlesMs ? $1.countedMs : 0) }
    }

    /// The steps that still postpone something, each as the time that separates the versions before it from those after it.
    package func boundariesMs(atMs nowMs: UInt64) -> [UInt64] {
        steps.filter { $0.uncountedMs(atMs: nowMs) > 0 }.map(\.middleMs)
    }

    private func firstIndex(after timeMs: UInt64) -> Int { steps.firstIndex { timeMs < $0.middleMs } ?? steps.count }

    // MARK: Changes

    /// Records a step, as far as no earlier one covers it, unless it is at most `errorMs` long. The probation of an earlier step does
    /// not pass during this one.
    package mutating func add(fromMs: UInt64, toMs: UInt64, waitMs: UInt64, errorMs: UInt64) {
        let startMs = max(fromMs, steps.last?.endMs ?? 0)
        guard fromMs > 0, toMs > startMs + errorMs else { return }
        for index in steps.indices where steps[index].settlesMs > startMs { steps[index].settlesMs += toMs - startMs }
        steps.append(Step(startMs: startMs, lengthMs: toMs - startMs, takenBackMs: 0, settlesMs: toMs + waitMs))
        if steps.count > Self.countMax,
            let least = steps.indices.min(by: { steps[$0].uncountedMs(atMs: toMs) < steps[$1].uncountedMs(atMs: toMs) })
        {
            steps.remove(at: least)
        }
        touch(atMs: toMs)
    }

    /// Shortens the last step if a node's earlier run has reached a time within it, because that time has really passed.
    package mutating func shorten(toBeginAtMs reachedMs: UInt64, atMs nowMs: UInt64) {
        guard var last = steps.last, last.startMs < reachedMs, reachedMs < last.endMs else { return }
        (last.startMs, last.lengthMs) = (reachedMs, last.endMs - reachedMs)
        last.takenBackMs = min(last.takenBackMs, last.lengthMs)
        steps[steps.count - 1] = last
        touch(atMs: nowMs)
    }

    /// Deducts a correction of the clocks from the steps whose probation lasts beyond `untilMs`, the newest first.
    package mutating func takeBack(_ correctionMs: UInt64, ofStepsDoubtedAtMs untilMs: UInt64, atMs nowMs: UInt64) {
        var restMs = correctionMs
        for index in steps.indices.reversed() where steps[index].settlesMs > untilMs {
            let partMs = min(restMs, steps[index].countedMs)
            steps[index].takenBackMs += partMs
            restMs -= partMs
        }
        if restMs < correctionMs { touch(atMs: nowMs) }
    }

    /// Ends all probations by `endMs`.
    package mutating func settle(byMs endMs: UInt64, atMs nowMs: UInt64) {
        guard steps.contains(where: { $0.settlesMs > endMs }) else { return }
        for index in steps.indices { steps[index].settlesMs = min(steps[index].settlesMs, endMs) }
        touch(atMs: nowMs)
    }

    private mutating func touch(atMs nowMs: UInt64) { changedMs = max(nowMs, changedMs + 1) }
}

extension TimeSteps.Step {
    fileprivate var endMs: UInt64 { startMs + lengthMs }

    /// Nodes step at slightly different moments, so versions lie near both ends, but none lies here.
    fileprivate var middleMs: UInt64 { startMs + lengthMs / 2 }

    fileprivate var countedMs: UInt64 { lengthMs - min(lengthMs, takenBackMs) }

    fileprivate var numbers: [UInt64] { [startMs, lengthMs, takenBackMs, settlesMs] }

    fileprivate func uncountedMs(atMs nowMs: UInt64) -> UInt64 { nowMs < settlesMs ? lengthMs : takenBackMs }
}
