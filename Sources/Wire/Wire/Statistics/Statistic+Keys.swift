extension Statistic {
    package static let memoryScansBytes = Statistic(
        "memory_scans_bytes", "Memory that is set aside for the scans of clients now.")
    package static let memoryValuesBytes = Statistic(
        "memory_values_bytes", "Size of the large values that reads and writes in flight hold.")
    package static let answersRefused = Statistic(
        "answers_refused_total", "Large answers replaced by a refusal, because earlier ones had not been read.")
    package static let writesPaced = Statistic(
        "writes_paced_total", "Writes that waited for storage before they were started.")
    package static let writesWaitingBytes = Statistic(
        "writes_waiting_bytes", "Size of the writes that wait for storage now.")
    package static let writesSlowedByFlush = Statistic(
        "writes_slowed_by_flush", "1 while writers are slowed because flushing to the database is behind.")
    package static let writesSlowedByJournal = Statistic(
        "writes_slowed_by_journal", "1 while writers are slowed because the journal's disk is behind.")
    package static let writesSlowedByReplicas = Statistic(
        "writes_slowed_by_replicas", "1 while writers of large values are slowed because replicas acknowledge late.")
    package static let stepsWaitingForReads = Statistic(
        "steps_waiting_for_reads", "Requests and background jobs that wait for a read from the disk.")
    package static let operationsInFlight = Statistic(
        "operations_in_flight", "Operations on keys that have not been answered.")
    package static let operationsAwaitingLateAcks = Statistic(
        "operations_awaiting_late_acks", "Answered operations whose last replicas have not acknowledged.")
    package static let repliesWaitingForDisk = Statistic(
        "replies_waiting_for_disk", "Answers that wait for the journal.")
    package static let expiredValuesSwept = Statistic(
        "expired_values_swept_total", "Expired values that were freed early because the disk was full.")

    static let ofKeys = [
        memoryScansBytes, memoryValuesBytes, answersRefused, writesPaced, writesWaitingBytes, writesSlowedByFlush,
        writesSlowedByJournal, writesSlowedByReplicas, stepsWaitingForReads, operationsInFlight,
        operationsAwaitingLateAcks, repliesWaitingForDisk, expiredValuesSwept,
    ]
}
