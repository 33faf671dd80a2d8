extension Statistic {
    package static let timerOverdueMs = Statistic(
        "timer_overdue_ms", "How late the oldest due record or schedule in this node's replicas is.")
    package static let timerPositionMs = Statistic(
        "timer_position_ms", "The time since 1970 before which no delayed record waits in this node's replicas.")
    package static let timerLanesWithoutTopic = Statistic(
        "timer_lanes_without_topic", "Deleted topics with due records, and due schedules whose topic is deleted.")

    static let ofTimers = [timerOverdueMs, timerPositionMs, timerLanesWithoutTopic]
}
