import TimeZones
package import Wire

/// A cron schedule and how far it has fired. It carries its zone's rules, so that all nodes compute the same times without reading a file.
package struct StoredSchedule: Sendable {
    /// Which times fire after an outage. The numbers are stored.
    package enum Missed: UInt8, CaseIterable, Sendable {
        case one = 1
        case skip = 2
        case all = 3
    }

    /// The header with the time for which a record was published.
    package static let header = "scheduled-for"
    /// The files of tzdata have up to 4 KiB.
    package static let zoneBytesMax = 64 << 10
    private static let version: UInt8 = 1
    /// A time counts as missed once it is this late, in milliseconds.
    private static let graceMs: UInt64 = 60_000
    /// One firing has at most this many records, and about this many bytes.
    private static let firingMax = (records: 100, bytes: 256 << 10)

    package let topic: String
    package let cron: CronExpression
    package let missed: Missed
    package let record: Record
    /// Every time up to this one has fired or was skipped, in milliseconds since 1970.
    package private(set) var doneMs: UInt64
    private let zone: CivilZone
    private let zoneFile: [UInt8]

    /// An empty `zoneFile` stands for UTC.
    package init(
        topic: String, cron: String, zoneName: String, zoneFile: [UInt8], missed: Missed, record: Record, doneMs: UInt64
    ) throws(ScheduleFault) {
        guard let zone = zoneFile.isEmpty ? .utc : CivilZone(name: zoneName, file: zoneFile) else {
            throw ScheduleFault("time_zone", "\(zoneName.debugDescription) is not a time zone")
        }
        self.cron = try CronExpression(cron)
        (self.topic, self.zone, self.zoneFile) = (topic, zone, zoneFile)
        (self.missed, self.record, self.doneMs) = (missed, record, doneMs)
    }

    /// As in `Europe/Rome`.
    package var zoneName: String { zone.name }

    /// The times that have not fired yet, in order.
    package var times: some Sequence<UInt64> { times(after: doneMs) }

    /// The first of `times`.
    package var nextMs: UInt64? { cron.next(after: doneMs, in: zone) }

    /// Takes the place of an earlier definition. With the same times, none is lost; in any case, none fires again.
    package mutating func succeed(_ old: StoredSchedule) {
        doneMs = old.cron.text == cron.text && old.zoneName == zoneName ? old.doneMs : max(doneMs, old.doneMs)
    }

    /// Whether it was stored under clocks that were ahead and has not fired since, so that it can begin earlier without repeating a time.
    package func mayRewind(toMs nowMs: UInt64) -> Bool {
        doneMs > nowMs + Self.graceMs && cron.next(after: doneMs - 1, in: zone) != doneMs
    }

    /// Whether both publish the same records at the same times. A record's own timestamp is never published.
    package func hasDefinition(of other: StoredSchedule) -> Bool {
        (topic, cron.text, zoneName, zoneFile, missed) == (
            other.topic, other.cron.text, other.zoneName, other.zoneFile, other.missed
        )
            && (record.key, record.value, record.headers) == (
                other.record.key, other.record.value, other.record.headers
            )
    }

    /// Advances over due times. Returns their records, and whether any time was left out.
    package mutating func fire(atMs nowMs: UInt64) -> (records: [Record], hasSkipped: Bool) {
        guard let first = nextMs, first <= nowMs else { return ([], false) }
        let countMax = min(Self.firingMax.records, 1 + Self.firingMax.bytes / record.encodedCount)
        var due =
            missed == .all ? times.prefix(countMax).prefix { $0 <= nowMs } : [lastTime(from: first, through: nowMs)]
        if !TimerMutation.scheduleNotAdvanced.isOn { doneMs = due.last ?? first }
        if TimerMutation.scheduleDropsMissed.isOn { due = due.suffix(1) }
        if missed == .skip { due.removeAll { nowMs - $0 >= Self.graceMs } }
        let records = due.map { ms in
            let header = Record.Header(name: Self.header, value: Array(Timestamp.rfc3339(milliseconds: ms).utf8))
            return Record(key: record.key, value: record.value, headers: record.headers + [header], timestampMs: ms)
        }
        return (records, due.first != first)
    }

    private func times(after ms: UInt64) -> some Sequence<UInt64> {
        sequence(first: ms) { cron.next(after: $0, in: zone) }.dropFirst()
    }

    /// Bisects, because an old backup may have missed millions of times.
    private func lastTime(from first: UInt64, through nowMs: UInt64) -> UInt64 {
        var (last, bound) = (first, nowMs)
        while last < bound {
            let middle = last + (bound - last) / 2
            if let next = cron.next(after: middle, in: zone), next <= bound { last = next } else { bound = middle }
        }
        return last
    }

    // MARK: Stored form

    /// Throws for a record that no topic would accept.
    package func encoded() throws(WireError) -> [UInt8] {
        var writer = ByteWriter()
        writer.integer(Self.version)
        writer.integer(doneMs)
        for text in [topic, cron.text, zoneName] { writer.text(text) }
        writer.blob(zoneFile)
        writer.integer(missed.rawValue)
        try RecordBatch(records: [record]).encode(into: &writer)
        return writer.bytes
    }

    /// Throws for another version and for damaged bytes.
    package init(_ bytes: [UInt8]) throws(WireError) {
        self = try ByteReader.read(bytes, version: Self.version, of: "a schedule") { reader throws(WireError) in
            let doneMs: UInt64 = try reader.integer("time")
            guard doneMs < 1 << 47 else { throw .invalid(field: "time", found: "\(doneMs)", expected: "47 bits") }
            let (topic, cron, zone) = try (reader.text("topic"), reader.text("cron"), reader.text("time zone"))
            let file = try reader.blob("zone file", max: Self.zoneBytesMax)
            let (missed, record) = try (reader.raw("missed", Missed.self), RecordBatch(from: &reader).onlyRecord())
            do throws(ScheduleFault) {
                return try StoredSchedule(
                    topic: topic, cron: cron, zoneName: zone, zoneFile: file, missed: missed, record: record,
                    doneMs: doneMs)
            } catch { throw .invalid(field: error.field, found: error.detail, expected: "a valid schedule") }
        }
    }
}
