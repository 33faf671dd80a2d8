import Diagnosis
import StormoClient
import Testing

@Suite struct BackupHealthTests {
    private static let hourMs: UInt64 = 3_600_000

    /// An hourly schedule whose steps have all succeeded so many hours ago.
    private func schedule(succeededHoursAgo hours: UInt64?) -> BackupStatus {
        var status = BackupStatus()
        status.intervalMs = Self.hourMs
        status.scheduleAgeMs = (hours ?? 0) * Self.hourMs
        status.copyAgeMs = status.scheduleAgeMs
        for step in BackupStatus.Event.allCases {
            status.successes[step] = hours.map { .init("name", ageMs: $0 * Self.hourMs) }
        }
        return status
    }

    @Test(arguments: BackupStatus.Event.allCases, [nil, 1, 3] as [UInt64?])
    func `a failed step is a problem with its cause, unless it has succeeded lately`(
        step: BackupStatus.Event, hours: UInt64?
    ) {
        var status = schedule(succeededHoursAgo: hours)
        status.errors[step] = .init("no space", ageMs: 0)
        let health = BackupHealth(status)
        #expect(health.problems.contains { $0.text.contains("no space") } == (hours != 1))
        #expect(health.notes.contains { $0.contains("no space") } == (hours == 1))
    }

    @Test func `a working schedule, a new one and none at all are healthy`() {
        for status in [schedule(succeededHoursAgo: 2), schedule(succeededHoursAgo: nil), BackupStatus()] {
            #expect(BackupHealth(status).problems.isEmpty && BackupHealth(status).notes.isEmpty)
        }
    }

    @Test func `a silent schedule is one problem, and a note once it is forgotten`() {
        #expect(BackupHealth(schedule(succeededHoursAgo: 3)).problems.map(\.kind) == [.backupFailing])
        var status = schedule(succeededHoursAgo: nil)
        status.scheduleAgeMs = 3 * Self.hourMs
        #expect(BackupHealth(status).problems.map(\.kind) == [.backupFailing])
        status.intervalMs = nil
        #expect(BackupHealth(status).problems.isEmpty && BackupHealth(status).notes.count == 1)
    }

    @Test func `an empty cluster misses no backup while its schedule runs`() {
        var status = schedule(succeededHoursAgo: 100)
        status.idle = .init("empty", ageMs: 5_000)
        #expect(BackupHealth(status).problems.isEmpty)
        #expect(BackupHealth(status).notes == ["scheduled backups wait: empty"])
        status.idle = .init("empty", ageMs: Self.hourMs)
        #expect(BackupHealth(status).problems.isEmpty)
        status.idle = .init("empty", ageMs: 3 * Self.hourMs)
        #expect(BackupHealth(status).problems.count == 1)
    }
}
