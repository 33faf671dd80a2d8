import ClusterAccess
import QueueCore
import TimeZones
public import Wire

/// A record that the nodes publish at each time of a cron expression, with the header `scheduled-for`.
public struct CronSchedule: Hashable, Sendable {
    /// Which of the times that passed during an outage fire afterwards.
    public enum Missed: String, CaseIterable, Sendable {
        /// The latest.
        case one
        /// None that is a minute late or more.
        case skip
        case all

        fileprivate var stored: StoredSchedule.Missed {
            switch self {
            case .one: .one
            case .skip: .skip
            case .all: .all
            }
        }
    }

    public var topic: String
    /// Minute, hour, day of month, month and day of week, as in a crontab.
    public var cron: String
    /// A name such as `Europe/Rome`. Its rules are copied from this host when the schedule is stored.
    public var timeZone: String
    /// Its timestamp is replaced by the time for which it fires.
    public var record: Record
    public var missed: Missed

    /// ``StormoClient/putSchedule(_:_:)`` validates the values.
    public init(topic: String, cron: String, timeZone: String = "UTC", record: Record, missed: Missed = .one) {
        (self.topic, self.cron, self.timeZone, self.record, self.missed) = (topic, cron, timeZone, record, missed)
    }

    /// The member that makes it invalid, and why; nil if it is valid.
    package var fault: (field: String, detail: String)? {
        do { _ = try stored(fromMs: 0) } catch { return (error.field, error.detail) }
        return nil
    }

    func stored(fromMs: UInt64) throws(ScheduleFault) -> StoredSchedule {
        guard record.encodedCount <= ScheduleLimits.scheduleRecordBytesMax else {
            throw ScheduleFault(
                "record",
                "expected at most \(ScheduleLimits.scheduleRecordBytesMax) bytes, found \(record.encodedCount)")
        }
        guard record.headers.count < WireLimits.recordHeadersMax,
            !record.headers.contains(where: { $0.name == StoredSchedule.header })
        else {
            throw ScheduleFault(
                "record",
                "expected at most \(WireLimits.recordHeadersMax - 1) headers without '\(StoredSchedule.header)', which the schedule adds"
            )
        }
        return try StoredSchedule(
            topic: topic, cron: cron, zoneName: timeZone, zoneFile: zoneFile(), missed: missed.stored, record: record,
            doneMs: fromMs)
    }

    private func zoneFile() throws(ScheduleFault) -> [UInt8] {
        if timeZone == CivilZone.utc.name { return [] }
        // The files with lower-case names, such as `localtime` and `right/`, depend on the host or count leap seconds.
        guard timeZone.first?.isUppercase == true, timeZone.utf8.count <= WireLimits.nameBytesMax,
            let path = CivilZone.path(of: timeZone),
            let file = try? Files.read(path, bytesMax: StoredSchedule.zoneBytesMax), !file.isEmpty
        else {
            throw ScheduleFault(
                "time_zone",
                "expected a zone of the package tzdata, such as Europe/Rome, found \(String(timeZone.prefix(64)).debugDescription)"
            )
        }
        return file
    }
}

/// A schedule as the cluster has it.
public struct CronScheduleInfo: Hashable, Sendable {
    public let name: String
    public let schedule: CronSchedule
    /// The next five times that have not fired, in milliseconds since 1970.
    public let nextMs: [UInt64]

    init(name: String, _ stored: StoredSchedule) {
        self.name = name
        schedule = CronSchedule(
            topic: stored.topic, cron: stored.cron.text, timeZone: stored.zoneName, record: stored.record,
            missed: CronSchedule.Missed.allCases.first { $0.stored == stored.missed } ?? .one)
        nextMs = Array(stored.times.prefix(5))
    }
}
