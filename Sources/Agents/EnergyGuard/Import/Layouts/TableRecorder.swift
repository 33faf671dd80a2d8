import CSV
import EnergyGuardRules
import Tables

/// Reads the rows of a table into a ``Recording``.
struct TableRecorder {
    /// The rows of one meter that have the same labels.
    private struct Group {
        /// One for each column of values.
        var channels: [Int]
        var clocks: [Int: WallClock] = [:]
    }

    private let table: Table
    private let options: MeterFileOptions
    /// See ``SideTables``.
    private let own: [TableColumn]
    private var merged: MergedCells
    private let times: TimeLayout
    private let layout: ValueLayout
    /// The conditions of `--select`. One without a column may be met in any.
    private let conditions: [(column: Int?, value: String)]
    private var recording = Recording()
    private var groups: [Group] = []
    private var groupsByLabels: [[String]: Int] = [:]
    private var groupsByCells: [[String]: Int] = [:]
    private var dayAbove: DateText.Day?
    /// Lines without a digit where the time is. They are a footer unless data follows.
    private var footer: [(line: Int, text: String)] = []
    private var hasUnlikeHeader = false
    private var selected = 0
    private var blocks: TableBlocks?
    private var separators = RowSeparators([])

    /// Remarks split the rows into series only if times repeat without that.
    static func record(
        _ table: Table, options: MeterFileOptions, splitsByRemarks: Bool = false, progress: ByteSource.Progress
    ) throws -> Recording {
        var recorder = try Self(table, options: options, splitsByRemarks: splitsByRemarks)
        try table.scan(keepsRepeatedHeaders: true, progress: progress) { try recorder.add($0) }
        var recording = try recorder.finish()
        recording.selectors = recorder.separators.separating.flatMap { column in
            column.values.prefix(4).map { options.choice(selecting: "\(column.name)=\($0)") }
        }
        let repeatsTimes =
            try !recorder.layout.remarks.isEmpty
            && recording.channels.indices.contains {
                let traits = try SeriesTraits(channel: $0, in: recording, zone: options.zone)
                return 10 * (traits.conflicts.count + traits.repeats) > traits.count
            }
        return repeatsTimes ? try record(table, options: options, splitsByRemarks: true, progress: progress) : recording
    }

    private init(_ table: Table, options: MeterFileOptions, splitsByRemarks: Bool) throws {
        guard table.rowCount > 0 else { throw MeterFileRefusal("the file has no rows of data") }
        (self.table, self.options) = (table, options)
        var findings = Findings(understood: ["The file is \(table.format), with \(table.rowCount) rows."])
        if let cell = table.shortLastCell {
            findings.warnings.append(
                "The file ends with \(cell.cited), which is shorter than every cell above it: it may be cut off.")
        }
        for column in table.columns {
            guard let given = options.decimal, let proven = column.evidence.proven, proven != given,
                ChannelMeaning([column.name]).quantity != nil
            else { continue }
            throw MeterFileRefusal(
                "the numbers of \(column.name.cited) have a decimal \(proven.rawValue): leave out --decimal")
        }
        own = try SideTables.columns(of: table, options: options)
        if own.count < table.columns.count {
            findings.understood.append(
                "Of the tables side by side, the one from column \(own[0].index + 1) on is read.")
        }
        times = try TimeLayout(table, own: own, options: options, findings: &findings)
        layout = try ValueLayout(table, own: own, times: times, options: options, splitsByRemarks: splitsByRemarks)
        merged = MergedCells(table, layout: layout)
        guard !layout.values.isEmpty else {
            throw MeterFileRefusal(
                "no column holds electrical energy or power; the columns are \(table.columns.map(\.name).cited): name one with --energy, --usage or --power",
                layout.changing.filter { ChannelMeaning([$0.name]).mayBeLoad }.flatMap { column in
                    [MeterFileOptions.Name.usage, .energy].map {
                        MeterFileRefusal.Choice($0, table.uniqueName(of: column))
                    }
                }
            )
        }
        blocks = options.separatesBlocks ? TableBlocks(table) : nil
        conditions = options.selections.filter { !TableBlocks.isName($0) }.map { condition in
            let parts = condition.split(separator: "=", maxSplits: 1).map(String.init)
            return parts.count == 2
                ? table.column(named: parts[0]).map { ($0.index, parts[1]) } ?? (nil, condition) : (nil, condition)
        }
        if !layout.remarks.isEmpty {
            findings.warnings.append(
                "\(layout.remarks.map(\.name).cited) is taken as remarks, so all rows count. --select chooses some.")
        }
        recording.findings = findings
        recording.totals = layout.changing.map { ColumnTotal($0, name: table.uniqueName(of: $0)) }
        recording.holdsSamples = table.columns.map(\.name) == ["entity_id", "state", "last_changed"]
        recording.titles = table.preamble.joined().map(Words.init)
        recording.ignoredColumns = layout.ignored.map(table.uniqueName)
        recording.stamps = times.end == nil ? times.start.role : nil
        let selectedColumns = conditions.compactMap(\.column)
        separators = RowSeparators(layout.others.filter { !selectedColumns.contains($0.index) })
    }

    private mutating func add(_ row: TableRow) throws {
        let line = row.record.line
        guard !table.isHeader(row) else {
            recording.hasBlocks = true
            blocks?.add(heading: row)
            // The lines above a header are its titles.
            return footer.removeAll()
        }
        let surplus = times.slots?.columns.last?.index == table.columns.count - 1 ? 12 : 0
        if let problem = table.problem(in: row, extraCells: surplus) {
            return recording.findings.skip(line: line, problem)
        }
        guard own.count == table.columns.count || own.contains(where: { !row[$0.index].isEmpty }) else { return }
        var row = row
        merged.fill(&row)
        guard
            conditions.allSatisfy({ column, value in
                column.map { row[$0].lowercased() == value.lowercased() }
                    ?? row.record.fields.contains { $0.lowercased() == value.lowercased() }
            })
        else { return }
        selected += 1
        guard let time = times.read(row, dayAbove: dayAbove) else { return try addWithoutTime(row) }
        if recording.span == nil { recording.isInUTC = time.offsetSeconds.map { $0 == 0 } ?? (times.zone == .utc) }
        dayAbove = time.day
        if !footer.isEmpty { recording.hasBlocks = true }
        recording.hasUnlikeBlocks = hasUnlikeHeader
        let block = try blocks?.series(atLocalMs: time.localMs)
        for (line, text) in footer where block == nil { recording.findings.skip(line: line, Self.notATime(text)) }
        footer = []
        let number = layout.floor.map { $0.measurement(in: row).flatMap { Int(exactly: $0.value) } } ?? options.floor
        guard let floor = number else {
            return recording.findings.skip(
                line: line, "the floor is not a whole number: \(row[layout.floor?.index ?? 0].cited)")
        }
        if let block, options.selections.contains(where: { TableBlocks.isName($0) && $0 != block.name }) { return }
        let group = try group(of: row, in: block)
        separators.add(row, atMs: time.localMs)
        for index in recording.totals.indices { recording.totals[index].add(row) }
        if let slots = times.slots {
            try addDay(row, slots, time, channel: groups[group].channels[0], floor: floor)
        } else {
            try addValues(row, time, group: group, floor: floor)
        }
    }

    private mutating func addWithoutTime(_ row: TableRow) throws {
        let text = times.start.columns.map { row[$0.index] }.filter { !$0.isEmpty }.joined(separator: " ")
        guard
            !Words(row.record.fields.prefix(4).joined(separator: " ")).has(MeterVocabulary.total)
                || text.first?.isNumber == true
        else { return }
        guard text.first?.isNumber == true || footer.count >= TableLimits.headRows else {
            blocks?.add(heading: row)
            if layout.values.contains(where: { Self.redefines($0.column, in: row) }) { hasUnlikeHeader = true }
            return footer.append((row.record.line, text))
        }
        guard row.record.isTerminated else {
            throw FileProblem.truncated("line \(row.record.line) ends in the middle of its time")
        }
        recording.findings.skip(line: row.record.line, Self.notATime(text))
    }

    private static func redefines(_ column: TableColumn, in row: TableRow) -> Bool {
        guard row[column.index].first?.isLetter == true else { return false }
        let (old, new) = (ChannelMeaning([column.name]), ChannelMeaning([row[column.index]]))
        return new.isForeign && !old.isForeign
            || new.unit != nil && (new.unit != old.unit || new.direction != old.direction)
    }

    private mutating func addValues(_ row: TableRow, _ time: RowTime, group: Int, floor: Int) throws {
        let line = row.record.line
        let values = layout.values.map { value(of: $0.column, in: row) }
        guard let ms = place(time, group: group, floor: floor, hasValues: values.contains { $0 ?? 0 != 0 }) else {
            return try rejectSkippedTime(line: line, hasValues: values.contains { $0 ?? 0 != 0 })
        }
        recording.span = min(ms, recording.span?.lowerBound ?? ms)...max(ms, recording.span?.upperBound ?? ms)
        let lengthMs = time.slot?.lengthMs ?? times.lengthMs(of: time, startMs: ms)
        guard lengthMs ?? 1 > 0 else {
            return recording.findings.skip(line: line, "the interval ends before it starts")
        }
        if values.contains(nil), let reason = reasonToSkip(row, values, channels: groups[group].channels) {
            return recording.findings.skip(line: line, reason)
        }
        for (index, channel) in groups[group].channels.enumerated() {
            guard let value = values[index] else {
                recording.channels[channel].addBlank(row[layout.values[index].column.index], line: line)
                continue
            }
            try recording.append(value, channel: channel, floor: floor, ms: ms, lengthMs: lengthMs, line: line)
        }
    }

    /// A row without energy and power is an error if a number is malformed or the user named the columns. Otherwise it is a gap.
    private func reasonToSkip(_ row: TableRow, _ values: [Double?], channels: [Int]) -> String? {
        let loads = channels.indices.filter { recording.channels[channels[$0]].meaning.mayBeLoad }
        guard loads.allSatisfy({ values[$0] == nil }) else { return nil }
        let columns = loads.map { layout.values[$0].column }
        guard
            let column = columns.first(where: { row[$0.index].contains(where: \.isNumber) })
                ?? (options.namesColumns ? columns.first : nil)
        else { return nil }
        return row[column.index].isEmpty
            ? "\(column.name.cited) is missing" : "\(column.name.cited) is not a number: \(row[column.index].cited)"
    }

    private mutating func addDay(_ row: TableRow, _ slots: DaySlots, _ time: RowTime, channel: Int, floor: Int) throws {
        var values = slots.columns.map { value(of: $0, in: row) }
        if let last = slots.columns.last, last.index == table.columns.count - 1 {
            values += row.record.fields.indices.dropFirst(table.columns.count).prefix(12).map {
                last.measurement(in: row, at: $0)?.value
            }
        }
        let starts = slots.starts(of: values, midnightLocalMs: time.localMs, zone: times.zone)
        for (index, startMs) in starts.enumerated() {
            guard let value = values[index] else { continue }
            guard let startMs else {
                try rejectSkippedTime(
                    line: row.record.line, hasValues: value != 0, isBeyondDay: Int64(index) * slots.stepMs >= 86_400_000
                )
                continue
            }
            try recording.append(
                value, channel: channel, floor: floor, ms: startMs, lengthMs: slots.stepMs, line: row.record.line)
        }
    }

    /// The number in a cell. One with a unit of its own, as `950 W` among kilowatts, is converted to the column's first.
    private func value(of column: TableColumn, in row: TableRow) -> Double? {
        guard let (value, symbol) = column.measurement(in: row) else { return nil }
        guard !symbol.isEmpty, symbol != column.unit else { return value }
        guard let own = MeterUnit(symbol: symbol), let usual = column.unit.flatMap(MeterUnit.init(symbol:)),
            own.quantity == usual.quantity
        else { return nil }
        return value / own.divisor * usual.divisor
    }

    private mutating func place(_ time: RowTime, group: Int, floor: Int, hasValues: Bool) -> Int64? {
        if time.offsetSeconds != nil || time.slot != nil { return times.fixedMoment(of: time) }
        // Exports with a fixed number of rows a day fill the skipped hour with zeros.
        guard hasValues || !times.zone.moments(localMs: time.localMs).isEmpty else { return nil }
        let unused = WallClock(isNewestFirst: times.isNewestFirst)
        let placement = groups[group].clocks[floor, default: unused].place(time.localMs, in: times.zone)
        if let correction = placement?.correction {
            for channel in groups[group].channels {
                recording.moveLast(channel: channel, floor: floor, from: correction.fromMs, to: correction.toMs)
            }
        }
        return placement?.ms
    }

    private func rejectSkippedTime(line: Int, hasValues: Bool, isBeyondDay: Bool = false) throws {
        guard hasValues else { return }
        let reason = "it has a value at a time that its day does not have in \(times.zone.name)"
        guard !isBeyondDay else {
            throw MeterFileRefusal(
                "line \(line): \(reason), so clocks go back there in the file's zone: give --time-zone")
        }
        let hours =
            [0, 182].map { times.zone.offsetSeconds(atMs: 1_767_225_600_000 + $0 * 86_400_000) / 3_600 }.min() ?? 0
        // The names of these zones have the opposite sign.
        let standard = "Etc/GMT\(hours > 0 ? "-" : "+")\(abs(hours))"
        throw MeterFileRefusal(
            "line \(line): \(reason), so the file's clock ignores summer time",
            (hours == 0 ? [] : [.init(.timeZone, standard, "standard time all year")]) + [.init(.timeZone, "UTC")])
    }

    private mutating func group(of row: TableRow, in block: TableBlocks.Series?) throws -> Int {
        if layout.labels.isEmpty, layout.meters.isEmpty, block == nil, !groups.isEmpty { return 0 }
        let cells = (layout.labels + layout.meters).map { row[$0.index] } + [block?.name ?? ""]
        if let known = groupsByCells[cells] { return known }
        // Neither the case of a label, nor a dash or a repetition among them, makes another series.
        var seen: Set<String> = ["", "-"]
        let labels = cells.prefix(layout.labels.count).filter { seen.insert($0.lowercased()).inserted }
        let key = labels.map { $0.lowercased() } + cells.dropFirst(layout.labels.count)
        if groupsByCells.count < Recording.channelsMax { groupsByCells[cells] = groupsByLabels[key] ?? groups.count }
        if let known = groupsByLabels[key] { return known }
        let names = zip(layout.meters, cells.dropFirst(layout.labels.count))
        // A name that all rows share tells no meters apart, but may still say what is measured.
        let meter = names.first { $0.0.values.count > 1 }?.1 ?? ""
        let description =
            names.map(\.1).first { $0.contains(where: \.isLetter) && $0.count(where: \.isNumber) <= 2 } ?? ""
        let channels = try layout.values.map { values in
            var values = values
            if let header = block?.headers[values.column.index], header != values.column.name, times.slots == nil {
                values.texts = [header]
            }
            var meaning = layout.meaning(of: values, labels: labels, meter: description)
            meaning.direction = block?.direction ?? meaning.direction
            meaning.isForeign = meaning.isForeign || block?.isForeign == true
            return try recording.add(
                Channel(
                    column: times.slots == nil ? table.uniqueName(of: values.column) : nil,
                    labels: labels + [block?.name].compactMap(\.self),
                    meter: meter, meaning: meaning, flag: values.flag,
                    unclearNumber: values.column.verdict.unclearExample.map { ($0, hasUsualMark($0)) }))
        }
        groupsByLabels[key] = groups.count
        groups.append(Group(channels: channels))
        return groups.count - 1
    }

    private func hasUsualMark(_ number: String) -> Bool {
        number.contains(",")
            ? table.separator == UInt8(ascii: ";") : [nil, UInt8(ascii: ",")].contains(table.separator)
    }

    private mutating func finish() throws -> Recording {
        if !conditions.isEmpty, selected == 0 {
            throw MeterFileRefusal("no row has \(options.selections.cited), which --select asks for")
        }
        if let first = recording.findings.firstSkipped, 2 * recording.findings.skipped > table.rowCount {
            throw MeterFileRefusal(
                "\(recording.findings.skipped) of \(table.rowCount) rows cannot be read, such as \(first)",
                recording.channels.compactMap(\.unclearNumber).first { !$0.hasUsualMark }
                    .map { MeterFileRefusal.Choice.decimalMarks(of: $0.text) } ?? [])
        }
        if let first = footer.first {
            recording.findings.understood.append(
                "The lines from \(first.line) on have no time, and are taken as a footer.")
        }
        if let flags = layout.others.first(where: { $0.values.contains { Words($0).has(MeterVocabulary.estimated) } }) {
            recording.findings.warnings.append(
                "\(flags.name.cited) marks some values as estimated. They count like the others.")
        }
        if let slots = times.slots {
            recording.findings.understood.append(
                "Each row is a day, with a column for each interval from \(slots.columns[0].name.cited) on.")
        }
        recording.finish()
        return recording
    }

    private static func notATime(_ text: String) -> String {
        text.isEmpty ? "the time is missing" : "\(text.cited) is not a date and time"
    }
}
