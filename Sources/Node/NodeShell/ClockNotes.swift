import NodeCore
import Wire

/// What the operator hears of a node's clock: a line when something changes, not at every millisecond of it.
struct ClockNotes {
    private enum Kind {
        case right, unknown, leap, outvoted, outage, lead
    }

    private static let outageMsMin: UInt64 = 60_000

    private var last = Kind.right

    /// The line for how the time relates to the clocks now; nil when it was said already.
    mutating func next(_ clock: ClusterClock, atMs timeMs: UInt64, of name: String) -> (NoteLevel, String)? {
        guard clock.standing != .awaited else { return nil }
        if clock.standing == .unavailable {
            return change(
                to: .unknown, .error,
                "\(name) reaches too few nodes to learn the cluster's time, and serves only local reads: start the others, or "
                    + "run 'stormo clock confirm' if its host's clock is right")
        }
        if let (aheadMs, waitMs) = clock.pendingLeap {
            return change(
                to: .leap, .error,
                "the clocks of most hosts have leapt ahead by \(Self.seconds(aheadMs.magnitude)), and dated timers follow them in "
                    + "\(Self.seconds(waitMs)): set them right (NTP), or run 'stormo clock confirm' if they are")
        }
        if let aheadMs = clock.hostErrorMs {
            return change(
                to: .outvoted, .error,
                "the clock of \(name)'s host is \(Self.distance(aheadMs)) the cluster's time, which \(name) uses; "
                    + "set it right (NTP)")
        }
        if case let doubtedMs = clock.steps.doubtedMs(atMs: timeMs), doubtedMs >= Self.outageMsMin {
            return change(
                to: .outage, .info,
                "by the hosts' clocks the cluster was off for \(Self.seconds(doubtedMs)), which older keys, locks and delays do not count "
                    + "yet: set the clocks right (NTP), or run 'stormo clock confirm' if they are")
        }
        guard clock.leads.leadMs != 0 else {
            if last == .outage { return change(to: .right, .info, "the probation of the outage has ended") }
            return change(to: .right, .info, "the clock of \(name)'s host agrees with the cluster's time again")
        }
        return change(
            to: .lead, .warning,
            "the time of day has followed the clocks, so versions are \(Self.distance(clock.leads.leadMs)) it"
        )
    }

    private mutating func change(to kind: Kind, _ level: NoteLevel, _ text: @autoclosure () -> String)
        -> (NoteLevel, String)?
    {
        exchange(&last, with: kind) == kind ? nil : (level, text())
    }

    private static func distance(_ ms: Int64) -> String { "\(seconds(ms.magnitude)) \(ms > 0 ? "ahead of" : "behind")" }

    private static func seconds(_ ms: UInt64) -> String { "\((ms + 500) / 1_000) s" }
}
