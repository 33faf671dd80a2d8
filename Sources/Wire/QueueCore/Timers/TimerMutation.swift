import Wire

/// A rule of delayed records and schedules that builds with `MUTANTS` can break on purpose, to show that the simulator notices it.
package enum TimerMutation: String, BreakableRule {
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
}
