import QueueCore
import Wire

/// The timers of a lane that wait for the same clock. Each part needs its own position, because keys are sorted by their stored times.
struct TimerPart: Equatable {
    /// Whether they wait for the cluster's time, and not for the time of day. False for all while the two are equal.
    let isDelay: Bool
    /// No step of the time lies between their versions and this time.
    let sinceMs: UInt64

    /// What the mover calls this part of the lane with a prefix.
    func name(in prefix: Key) -> Key {
        Key(prefix.bytes + (isDelay ? [UInt8(ascii: "+")] : []) + (sinceMs == 0 ? [] : Array("@\(sinceMs)".utf8)))
    }

    /// The time that its timers wait for. The time of day has followed the clocks back already.
    func nowMs(_ context: NodeContext) -> UInt64 {
        let (steps, timeMs) = (context.steps, context.wallMs)
        return isDelay
            ? timeMs.less(Int64(clamping: steps.uncountedMs(since: sinceMs, atMs: timeMs)))
            : context.timeOfDayMs.less(Int64(clamping: steps.doubtedMs(since: sinceMs, atMs: timeMs)))
    }
}

extension TimerPart {
    init(of key: Key, _ cell: Cell, among division: TimerDivision) {
        var isDelay = false
        if division.hasDelays, case .record(_, _, let waiting)? = DueTimer(key, cell)?.content {
            isDelay = waiting.isDelay(underLeadMs: division.leadSign) && !TimerMutation.delayFollowsDate.isOn
        }
        self.init(isDelay: isDelay, sinceMs: division.boundariesMs.last { $0 <= cell.version.time.milliseconds } ?? 0)
    }
}

/// How lanes are divided into parts: by the kind of time under a lead, and at each step that still postpones timers.
struct TimerDivision: Equatable {
    fileprivate var leadSign: Int64 = 0
    fileprivate var boundariesMs: [UInt64] = []

    fileprivate var hasDelays: Bool { leadSign != 0 || !boundariesMs.isEmpty }

    var parts: [TimerPart] {
        ([0] + boundariesMs).flatMap { sinceMs in
            (hasDelays ? [false, true] : [false]).map { TimerPart(isDelay: $0, sinceMs: sinceMs) }
        }
    }
}

extension TimerDivision {
    init(_ context: NodeContext) {
        self.init(
            leadSign: context.time.settledLeadMs.signum(),
            boundariesMs: context.steps.boundariesMs(atMs: context.wallMs))
    }
}
