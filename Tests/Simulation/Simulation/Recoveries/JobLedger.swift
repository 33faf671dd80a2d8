import QueueCore
import Wire

/// The jobs of a `RecoveryRun`, each of which must be finished or counted as lost in the end.
struct JobLedger {
    private struct Job {
        let record: Record
        let offset: Offset
        var isFinished = false
        /// Whether an unclean election has removed its record.
        var isCut = false
    }

    /// Every delivery, also in clusters that a restore has replaced.
    var receipts: [QueueHandout] = []
    private var jobs: [Job] = []
    private var lastNumber: UInt64 = 0
    /// The cut jobs that the queue had seen and not settled. It cannot know of those beyond its position.
    private var lost: UInt64 = 0

    mutating func nextRecord() -> Record {
        lastNumber += 1
        return Record(key: nil, value: Array("job \(lastNumber)".utf8), timestampMs: lastNumber)
    }

    mutating func published(_ record: Record, at offset: Offset) { jobs.append(Job(record: record, offset: offset)) }

    mutating func finished(_ record: Record) { mark(record, isFinished: true) }

    mutating func reopened(_ record: Record) { mark(record, isFinished: false) }

    private mutating func mark(_ record: Record, isFinished: Bool) {
        if let index = jobs.firstIndex(where: { $0.record == record }) { jobs[index].isFinished = isFinished }
    }

    func finishedJob(before end: Offset) -> (Offset, Record)? {
        jobs.last { $0.isFinished && !$0.isCut && $0.offset < end }.map { ($0.offset, $0.record) }
    }

    mutating func cut(at end: Offset, state: QueueState) {
        for index in jobs.indices where jobs[index].offset >= end && !jobs[index].isCut {
            jobs[index].isCut = true
            if !jobs[index].isFinished, jobs[index].offset < state.next { lost += 1 }
        }
    }

    /// A restore forgets the jobs since its backup, but their workers keep the receipts.
    mutating func rewind(to saved: JobLedger) { (jobs, lost) = (saved.jobs, saved.lost) }

    func failure(lost counted: UInt64) -> Failure? {
        if let job = jobs.first(where: { !$0.isFinished && !$0.isCut }) {
            return Failure(
                check: "jobs", detail: "job \(job.record.timestampMs) at offset \(job.offset) is never finished")
        }
        return counted == lost
            ? nil : Failure(check: "losses", detail: "\(counted) jobs count as lost, expected \(lost)")
    }
}
