extension Statistic {
    package static let hintsPending = Statistic("hints_pending", "Writes kept for nodes that missed them.")
    package static let hintsBytes = Statistic("hints_bytes", "Space of these writes.")
    package static let hintsOldestMs = Statistic("hints_oldest_ms", "Age of the oldest of these writes.")
    package static let repairRunning = Statistic(
        "repair_running", "1 while the node compares its keys with other replicas.")
    package static let repairRangesLeft = Statistic("repair_ranges_left", "Ranges that are still to be compared.")
    package static let repairTreesBuilding = Statistic("repair_trees_building", "Merkle trees being made.")
    package static let recovering = Statistic("recovering", "1 while the node recovers lost keys and does not vote.")
    package static let recoveryRangesTotal = Statistic("recovery_ranges_total", "Ranges of lost keys.")
    package static let recoveryRangesDone = Statistic("recovery_ranges_done", "Of these, ranges that are recovered.")
    package static let rangesRecovering = Statistic(
        "ranges_recovering", "Ranges that the node does not answer for yet.")
    package static let registersDamaged = Statistic("registers_damaged", "Damaged keys that are being recovered.")
    package static let databasesLost = Statistic(
        "databases_lost", "Times that the node has lost all its data or was restored from an older copy.")
    package static let logsInConflict = Statistic(
        "logs_in_conflict", "Replicas of partitions that keep committed records which their primary lacks.")

    static let ofRepair = [
        hintsPending, hintsBytes, hintsOldestMs, repairRunning, repairRangesLeft, repairTreesBuilding, recovering,
        recoveryRangesTotal, recoveryRangesDone, rangesRecovering, registersDamaged, databasesLost, logsInConflict,
    ]
}
