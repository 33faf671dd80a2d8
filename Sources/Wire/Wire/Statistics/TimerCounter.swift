/// The counters of delayed records and schedules.
package enum TimerCounter: String, CounterName {
    case delayedRecordsAppended =
        "delayed_records_appended_total: Delayed records that this node appended to their topics."
    case scheduleRecordsAppended =
        "schedule_records_appended_total: Records that this node published for cron schedules."
    case scheduleSkips = "schedule_skips_total: Firings of schedules that left out missed times."
    case timerConflicts =
        "timer_conflicts_total: Rounds that found a due record or schedule already fired, replaced or cancelled."
    case timerFailures =
        "timer_failures_total: Rounds that could not fire due records or a schedule. They are repeated."
    case timersUnreadable =
        "timers_unreadable_total: Delayed records and schedules that were passed over because of an unknown format."
}
