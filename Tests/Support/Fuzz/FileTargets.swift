import EnergyGuardRules
import Wire

@testable import EnergyGuard
@testable import Tables

/// Fuzz targets for the files and messages that EnergyGuard's users bring.
enum FileTargets {
    /// The start of 2027, which is after every time in the seeds.
    private static let nowMs: Int64 = 1_798_761_600_000

    /// Each line of the input is a cell of one column. The first eight bytes are also a spreadsheet's serial date.
    static func dates(_ bytes: [UInt8]) {
        var evidence = DateEvidence()
        for (line, cell) in bytes.split(separator: 0x0A).enumerated() {
            let text = String(decoding: cell, as: UTF8.self)
            guard let date = DateText(text) else { continue }
            evidence.add(date, writtenAs: text, line: line)
            for stamp in [date.start, date.end ?? date.start] {
                check((0...CivilTime.dayMs).contains(stamp.clockMs ?? 0), "a time of day is within its day")
                check(abs(stamp.offsetSeconds ?? 0) <= 86_400, "an offset is within a day")
                _ = (stamp.localMs(.dayFirst), stamp.localMs(.monthFirst))
            }
        }
        _ = evidence.order
        let days = Double(bitPattern: bytes.prefix(8).reduce(0) { $0 << 8 | UInt64($1) })
        _ = SerialDate.text(days, format: .dayAndClock, countsFrom1904: bytes.count % 2 == 0)
    }

    /// The input is an XLSX file. Mutation rarely keeps a checksum valid, so any other input is a list of parts to archive:
    /// a path and a content in turn, each ended by a NUL.
    static func workbooks(_ bytes: [UInt8]) {
        let file = bytes.starts(with: "PK".utf8) ? bytes : StoredArchive.bytes(of: bytes.split(separator: 0))
        for sheet in (try? Workbook(ByteSource(file)))?.sheets.prefix(4) ?? [] {
            try? sheet.scan(progress: { _ in }) { row in
                check(row.record.fields.count <= TableLimits.columns, "a row has no more cells than the limit")
                return true
            }
            _ = try? sheet.firstMergedRows(in: [0, 1], from: 1)
        }
        importMeterFile(file)
    }

    /// The input is a calendar file: iCalendar, or a list of dates.
    static func calendars(_ bytes: [UInt8]) {
        guard let file = try? CalendarFile(bytes, zone: bytes.count % 2 == 0 ? .utc : nil) else { return }
        let days = file.calendar.holidays.map(\.day)
        check(!days.isEmpty && days.allSatisfy(HolidayCalendar.days.contains), "holidays are within the century")
        check(zip(days, days.dropFirst()).allSatisfy { $0 < $1 }, "holidays ascend")
    }

    /// The input is a NEM12 file, or any other file of a meter.
    static func nem12(_ bytes: [UInt8]) { importMeterFile(bytes) }

    /// The input is a topic, a line feed, and an MQTT payload such as a DSMR telegram. Its lines are also a captured feed.
    static func dsmr(_ bytes: [UInt8]) {
        let topic = bytes.prefix { $0 != 0x0A }
        let payload = Array(bytes.dropFirst(topic.count + 1))
        let messages = try? MeterMessage.decode(topic: String(decoding: topic, as: UTF8.self), payload: payload)
        for message in messages ?? [] {
            var state = DeviceState(message.format)
            for joined in state.add(message, receivedMs: nowMs, zone: .utc) + state.close() {
                checkFinite(joined.reading)
            }
        }
        importMeterFile(bytes)
    }

    private static func importMeterFile(_ bytes: [UInt8]) {
        guard let options = try? MeterFileOptions(zone: .utc, { $0 == "floor" ? "1" : nil }),
            let file = try? MeterFile(ByteSource(bytes), options: options, nowMs: nowMs)
        else { return }
        var readings = file.readings()
        while let batch = try? readings.next() { batch.forEach(checkFinite) }
    }

    private static func checkFinite(_ reading: Reading) {
        let values = [reading.kwh, reading.exportedKwh, reading.kw, reading.amp, reading.volt]
        check(values.allSatisfy { $0?.isFinite != false }, "a reading's values are finite")
    }
}
