/// A rule of delayed records and schedules that builds with `MUTANTS` can break on purpose, to show that the simulator notices it.
package enum TimerMutation: String, CaseIterable, Sendable {
    // A record is appended once, on time, and not after it was cancelled or replaced.
    case moveUnchecked, timerFiresEarly, cancelUnchecked, moveIgnoresPointer
    case laneNeverRewinds, noTimerSearch, noTimerTakeover
    // A delay ignores the time of day.
    case delayFollowsDate
    // Retention begins at the append.
    case retentionCountsDelay
    // A topic that takes no records delays no other.
    case failedLaneBlocksOthers
    // A schedule fires once for each time.
    case scheduleNotAdvanced, scheduleDropsMissed

    #if MUTANTS
        /// The rule that is broken in this task and those that it starts; nil for none.
        @TaskLocal package static var broken: TimerMutation?

        /// Whether this rule is broken.
        package var isOn: Bool { Self.broken == self }
    #else
        /// Whether this rule is broken.
        package var isOn: Bool { false }
    #endif
}
