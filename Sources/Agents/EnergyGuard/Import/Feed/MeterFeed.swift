import EnergyGuardRules
import JSON
import Tables

/// Turns lines into readings as they arrive. Nothing is inferred from later lines: flags name the members, or the device is known.
struct MeterFeed: Sendable {
    private enum Decoder: Sendable {
        case columns(NamedColumns)
        case devices(MeterCapture)
    }

    private let options: MeterFileOptions
    private let conversion: ReadingBuilder.Conversion
    private var decoder: Decoder
    private var device: String?
    private var builders: [Int: ReadingBuilder] = [:]
    private var meanPower: MeanPower?
    private var waiting: [(row: MeterRow, bytes: [UInt8])] = []
    /// The caller takes the warnings.
    var findings = Findings()

    /// Returns nil unless the line shows that the input is a feed that can be read line by line.
    init?(recognizing line: [UInt8], options: MeterFileOptions, nowMs: Int64) throws(MeterFileRefusal) {
        let isUsage = options.column(.usage) != nil
        guard isUsage ? options.everyMs != nil : options.everyMs == nil && options.stamps == nil,
            options.column(.meanPower) == nil, options[.netPhases] == nil, options.encoding.name == nil
        else { return nil }
        let members = Self.members(of: line)
        let namesValues = [.energy, .usage, .power].contains { options.column($0) != nil }
        var conversion = ReadingBuilder.Conversion(
            form: .register, nominalVoltage: options.nominalVoltage, zone: options.zone)
        if let members, namesValues || members["sensore1_kwh"] ?? members["sensore2_kw"] != nil,
            options.selections.isEmpty
        {
            let columns = try NamedColumns(options)
            try Self.checkIsClear(time: columns.time.compactMap { members[$0] }.joined(separator: " "), options)
            decoder = .columns(columns)
            conversion.form = isUsage ? .usage : options.excludes(.energy) ? .instantPower : .register
            if let everyMs = options.everyMs {
                guard let stamps = options.stamps else {
                    throw MeterFileRefusal(
                        "a feed does not show whether a time is the start or the end of its interval",
                        MeterFileOptions.Stamps.allCases.map { .init(.stamps, $0.rawValue) })
                }
                conversion.intervals = IntervalCutter.Rule(length: .fixed(everyMs), stamps: stamps)
            }
            (conversion.hasExportColumn, conversion.isSigned) = (
                options.column(.export) != nil, conversion.form == .instantPower
            )
            meanPower = options.column(.power) == nil && members["sensore2_kw"] == nil && !isUsage ? MeanPower() : nil
        } else if !options.namesColumns, options[.floorColumn] == nil, MeterCapture.recognizes(line) {
            guard options.floor != nil else { throw .withoutFloor }
            decoder = .devices(MeterCapture(zone: options.zone, nowMs: nowMs))
            device = options[.select]
        } else {
            return nil
        }
        (self.options, self.conversion) = (options, conversion)
    }

    /// The floors whose summed register must continue their newest reading, which ``begin(_:after:)`` provides.
    var floorsToBegin: [Int] {
        conversion.isSummed ? Set(waiting.map(\.row.reading.piano)).filter { builders[$0] == nil }.sorted() : []
    }

    /// For a summed register, the time of each floor's newest reading.
    var endsMs: [Int: Int64] { conversion.isSummed ? builders.compactMapValues(\.lastMs) : [:] }

    mutating func begin(_ floor: Int, after newest: Reading?) {
        builders[floor] = ReadingBuilder(conversion, after: newest)
    }

    mutating func add(_ bytes: [UInt8], line: Int, nowMs: Int64) {
        guard bytes.contains(where: { $0 > 0x20 }) else { return }
        do {
            switch decoder {
            case .columns(var columns):
                guard let members = Self.members(of: bytes) else {
                    return findings.skip(line: line, "it is not a JSON object")
                }
                let reading = try columns.reading(nowMs: nowMs) { members[$0] ?? "" }
                decoder = .columns(columns)
                guard !reading.isEmpty else { return findings.skip(line: line, "it has no value") }
                waiting.append((MeterRow(reading: reading, line: line), bytes))
            case .devices(var capture):
                let readings = try capture.readings(line: bytes, receivedMs: nowMs) + capture.readings(dueAtMs: nowMs)
                decoder = .devices(capture)
                add(readings, line: line)
            }
        } catch { findings.skip(line: line, "\(error)") }
    }

    /// Completes the readings that wait for further messages.
    mutating func finish(line: Int) {
        guard case .devices(var capture) = decoder else { return }
        add(capture.finish(), line: line)
        decoder = .devices(capture)
    }

    /// Returns the readings of the lines added since the last call. A summed register cannot go back, so lines from before a floor's
    /// newest reading are returned apart, to be imported like a file.
    mutating func takeReadings(nowMs: Int64) -> (readings: [Reading], pastLines: [[UInt8]]) {
        var (output, past) = (ReadingBuilder.Output(), [[UInt8]]())
        for (row, bytes) in waiting.sorted(by: { $0.row.ms < $1.row.ms }) {
            var builder = builders[row.reading.piano] ?? ReadingBuilder(conversion)
            let startMs = row.ms - (conversion.intervals.map { $0.stamps == .end ? options.everyMs ?? 0 : 0 } ?? 1)
            guard !conversion.isSummed || startMs >= builder.lastMs ?? .min else {
                past.append(bytes)
                continue
            }
            builder.add(row, nowMs: nowMs, to: &output)
            builder.flush(nowMs: nowMs, to: &output)
            if conversion.isSummed { builders[row.reading.piano] = builder }
            if row.reading.hasRegisterError, !conversion.isSummed { findings.addWithoutRegister(line: row.line) }
        }
        waiting = []
        for problem in output.problems { findings.skip(line: problem.line, problem.reason) }
        findings.warnings += conversion.warnings(about: output.gaps)
        return (meanPower?.filled(output.readings) ?? output.readings, past)
    }

    /// One floor has one meter: the one that `--select` names, or else the first.
    private mutating func add(_ readings: [DeviceReading], line: Int) {
        for var decoded in readings {
            device = device ?? decoded.device
            decoded.reading.piano = options.floor ?? 0
            if decoded.device == device {
                waiting.append((MeterRow(reading: decoded.reading, line: line), []))
            } else if options[.select] == nil {
                findings.skip(
                    line: line,
                    "\(decoded.device.cited) is another meter than \((device ?? "").cited): choose one with --select")
            }
        }
    }

    /// Refuses a feed whose first time leaves its zone, or the order of day and month, open.
    private static func checkIsClear(time text: String, _ options: MeterFileOptions) throws(MeterFileRefusal) {
        guard let stamp = DateText(text)?.start, let day = stamp.day else { return }
        if stamp.offsetSeconds == nil { try options.requireZone() }
        guard options.isMonthFirst == nil, day.isOrderOpen, !day.hasPoints, day.number(.monthFirst) != nil else {
            return
        }
        throw MeterFileRefusal(
            "a feed does not show whether \(text.cited) has the day or the month first",
            [.init(.dayFirst, "true"), .init(.monthFirst, "true")])
    }

    /// The values of a JSON object by their paths in small letters.
    private static func members(of line: [UInt8]) -> [String: String]? {
        let bytes = line.starts(with: [0xEF, 0xBB, 0xBF]) ? Array(line.dropFirst(3)) : line
        guard let document = try? JSONValue(parsing: bytes), case .object = document else { return nil }
        return Dictionary(JSONRows.leaves(of: document).map { ($0.path.lowercased(), $0.text) }) { first, _ in first }
    }
}
