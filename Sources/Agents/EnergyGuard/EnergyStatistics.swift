import ApplicationKit

extension Detector {
    /// What it has done, as metrics.
    var statistics: [AgentStatistics.Statistic] {
        let counted = counters
        return [
            ("detector_readings_total", counted.evaluated, "Readings evaluated."),
            ("detector_old_readings_total", counted.ignored, "Readings that were not newer than their floor's last."),
            ("detector_unreadable_total", counted.unreadable, "Records that were no readings."),
            ("detector_doubtful_registers_total", counted.doubtfulRegisters, "Registers that gave no energy at once."),
            ("detector_alerts_total", counted.alerts, "Changes of alerts that were published."),
            ("detector_silenced_alerts_total", counted.silenced, "Alerts that a silence covered."),
            (
                "detector_overtaken_total", counted.overtaken,
                "Restarts of a partition after another writer changed one of its floors."
            ),
            ("detector_forwarded_readings_total", counted.forwarded, "Readings that lacked their floor's key."),
            ("detector_learned_readings_total", counted.learned, "Readings that baselines have learned."),
            ("detector_replayed_readings_total", counted.replayed, "Readings read again to take a partition over."),
        ]
    }
}

extension Ingestor {
    /// What it has done, as metrics.
    var statistics: [AgentStatistics.Statistic] {
        let counted = counters
        return [
            ("ingestor_readings_total", counted.written, "Readings written to the history."),
            ("ingestor_late_readings_total", counted.late, "Readings that were not the newest of their floor."),
            ("ingestor_duplicates_total", counted.duplicates, "Readings that came twice in one batch."),
            ("ingestor_dead_total", counted.dead, "Records that were no readings and went to the dead topic."),
            ("ingestor_cache_overflows_total", counted.overflows, "Times that more floors reported than it remembers."),
            (
                "ingestor_overdue_total", counted.overdue,
                "Groups of writes that had no time left to wait for their turn."
            ),
        ]
    }
}
