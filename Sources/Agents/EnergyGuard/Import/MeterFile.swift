import EnergyGuardRules
package import Tables

/// A file of a meter or a utility, read and understood.
///
/// Each format is read into a ``Recording`` of series. A ``MeterPlan`` decides what the series are, or refuses, and ``MeterReadings``
/// follows the plan. Reading blocks the thread, takes linear time and bounded memory, and stores nothing.
package struct MeterFile: Sendable {
    /// The share of the work at the end of reading the rows, and at the end of planning.
    private static let (recorded, planned) = (0.7, 0.8)
    /// Each sheet of a workbook is tried, up to this many.
    private static let sheetsMax = 40

    /// Each trial of a choice reads the file again. A refusal's choices are tried if that reads at most this much.
    private static let triedBytesMax = 128 << 20

    package let summary: MeterFileSummary
    private let start: MeterReadings

    /// Reads the whole file. `progress` receives a share from 0 to 1, and returns false to cancel.
    package init(
        _ source: ByteSource, options: MeterFileOptions, nowMs: Int64, progress: (Double) -> Bool = { _ in true }
    ) throws(MeterFileRefusal) {
        func report(_ share: Double) throws { guard progress(share) else { throw CancellationError() } }
        do {
            let text = try Self.unpacked(source, options) { _ in try report(0) }
            func trial(of choices: [MeterFileRefusal.Choice]) throws -> MeterFileSummary {
                let answered = try choices.reduce(options) { try $0.taking($1) }
                return try Self.read(text, answered, nowMs: nowMs) { _ in try report(1) }.summary
            }
            do {
                self = try Self.read(text, options, nowMs: nowMs, progress: report)
            } catch let refusal as MeterFileRefusal where refusal.choices.count * text.count <= Self.triedBytesMax {
                throw refusal.choices.isEmpty ? refusal : try refusal.verified(by: trial)
            }
        } catch {
            throw error is CancellationError
                ? MeterFileRefusal("the import was cancelled") : MeterFileRefusal(wrapping: error)
        }
    }

    /// The readings from the first on.
    package func readings() -> MeterReadings { start }

    private init(_ recording: Recording, _ options: MeterFileOptions, nowMs: Int64, progress: ByteSource.Progress)
        throws
    {
        var findings = recording.findings
        let plan = try MeterPlan(recording, options: options, findings: &findings) {
            try progress(Self.recorded + $0 * (Self.planned - Self.recorded))
        }
        start = MeterReadings(recording, plan: plan, findings: findings, nowMs: nowMs)
        summary = try MeterFileSummary(start, conversion: plan.conversion) { reading in
            try progress(Self.planned + (1 - Self.planned) * recording.share(before: reading))
        }
    }

    /// Returns the file in a ZIP download, or else the file itself, with its text in UTF-8.
    private static func unpacked(_ source: ByteSource, _ options: MeterFileOptions, progress: ByteSource.Progress)
        throws -> ByteSource
    {
        let source = try options.encoding.decode(source, progress: progress)
        guard try FileFormat(of: source) == .zip, case let archive = try ZipArchive(source), !archive.isWorkbook,
            !archive.contains("mimetype")
        else {
            guard options[.member] == nil else {
                throw MeterFileRefusal("the file is not an archive: leave out --member")
            }
            return source
        }
        let all = archive.filePaths
        let paths = all.filter { options[.member]?.lowercased() ?? $0 == $0 }
        guard paths.count == 1 else {
            let reason =
                options[.member].map { "the archive has no file \($0.cited)" }
                ?? "the archive has \(all.count) files, and an import takes one"
            throw MeterFileRefusal(reason, all.map { .init(.member, $0) })
        }
        return try options.encoding.decode(archive.extract(paths[0], progress: progress), progress: progress)
    }

    /// Reads a table as one run of rows. Its blocks are series of their own if that fails, or if their headers disagree.
    private init(
        _ options: MeterFileOptions, nowMs: Int64, progress: ByteSource.Progress,
        record: (MeterFileOptions) throws -> Recording
    ) throws {
        var options = options
        options.separatesBlocks = options.selections.contains(where: TableBlocks.isName)
        let recording = try record(options)
        do {
            guard options.separatesBlocks || !recording.hasUnlikeBlocks else {
                throw MeterFileRefusal("the headers of the file's blocks disagree")
            }
            self = try Self(recording, options, nowMs: nowMs, progress: progress)
        } catch let refusal as MeterFileRefusal
            where recording.hasBlocks && !options.separatesBlocks && !refusal.asksOnlyForConvention
        {
            options.separatesBlocks = true
            self = try Self(record(options), options, nowMs: nowMs, progress: progress)
        }
    }

    private static func read(
        _ source: ByteSource, _ options: MeterFileOptions, nowMs: Int64, progress: ByteSource.Progress
    ) throws -> Self {
        let format = try FileFormat(of: source)
        func report(_ share: Double) throws { try progress(share * recorded) }
        guard format == .zip else {
            guard options[.sheet] == nil else {
                throw MeterFileRefusal("the file is not a workbook: leave out --sheet")
            }
            return try Self(options, nowMs: nowMs, progress: progress) {
                try FileRecorders(options: $0, nowMs: nowMs).record(source, format, progress: report)
            }
        }
        let all = try Workbook(source).sheets
        let sheets = all.filter { options[.sheet] ?? $0.name == $0.name }
        let choices = all.map { MeterFileRefusal.Choice(.sheet, $0.name) }
        guard (1...sheetsMax).contains(sheets.count) else {
            throw MeterFileRefusal("the workbook has \(all.count) sheets, \(all.map(\.name).cited)", choices)
        }
        // Sheets of notes and totals have no series. A sheet that is only ambiguous is still a candidate.
        func hasReadings(_ result: Result<Self, MeterFileRefusal>) -> Bool {
            if case .failure(let refusal) = result { refusal.asksOnlyForConvention } else { true }
        }
        var found: [(name: String, rows: Int, result: Result<Self, MeterFileRefusal>)] = []
        for sheet in sheets {
            let rows = try sheet.head().count
            do {
                let file = try Self(options, nowMs: nowMs, progress: progress) {
                    try FileRecorders(options: $0, nowMs: nowMs).record(sheet, progress: report)
                }
                found.append((sheet.name, rows, .success(file)))
            } catch let refusal as MeterFileRefusal { found.append((sheet.name, rows, .failure(refusal))) }
            let plausible = found.filter { hasReadings($0.result) }
            guard plausible.count > 1 else { continue }
            throw MeterFileRefusal("several sheets have readings, such as \(plausible.map(\.name).cited)", choices)
        }
        let longest = found.max { $0.rows < $1.rows } ?? found[0]
        guard let read = found.first(where: { hasReadings($0.result) }) else { return try longest.result.get() }
        guard read.rows >= longest.rows else {
            throw MeterFileRefusal(
                "sheet \(read.name.cited) has readings, but the longer sheet \(longest.name.cited) is not understood",
                choices)
        }
        return try read.result.get()
    }
}
