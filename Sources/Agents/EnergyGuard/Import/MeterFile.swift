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

    /// Each trial of a choice reads the file again. A refusal's choices are tried on files up to this size.
    private static let verifiedBytesMax = 1 << 20
    /// A preview tries the choices of its refusal or its questions if that reads at most this much.
    private static let triedBytesMax = 128 << 20

    package private(set) var summary: MeterFileSummary
    private let start: MeterReadings

    /// Reads the whole file. `progress` receives a share from 0 to 1, and returns false to cancel.
    ///
    /// - Parameter isPreview: whether somebody may still answer a question, so that its choices are worth the time of their totals.
    package init(
        _ source: ByteSource, options: MeterFileOptions, nowMs: Int64, isPreview: Bool = false,
        progress: (Double) -> Bool = { _ in true }
    ) throws(MeterFileRefusal) {
        func report(_ share: Double) throws { guard progress(share) else { throw CancellationError() } }
        do {
            let source = try Self.unpacked(source, options) { _ in try report(0) }
            func trial(of choice: MeterFileRefusal.Choice) throws -> MeterFileSummary {
                try Self.read(source, options.taking(choice), nowMs: nowMs) { _ in try report(1) }.summary
            }
            func affords(trials: Int) -> Bool { isPreview && trials * source.count <= Self.triedBytesMax }
            var file: Self
            do {
                file = try Self.read(source, options, nowMs: nowMs, progress: report)
            } catch let refusal as MeterFileRefusal
                where source.count <= Self.verifiedBytesMax || affords(trials: refusal.choices.count)
            {
                throw refusal.choices.isEmpty ? refusal : try refusal.verified(by: trial)
            }
            let tries = affords(trials: file.summary.trialCount)
            try file.summary.showTotals { tries ? try trial(of: $0) : nil }
            self = file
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
        summary.isInUTC = recording.isInUTC
    }

    /// Returns the file in a ZIP download, and any other file as it is.
    private static func unpacked(_ source: ByteSource, _ options: MeterFileOptions, progress: ByteSource.Progress)
        throws -> ByteSource
    {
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
            throw MeterFileRefusal(reason, all.map { .init(.member, $0, "") })
        }
        return try archive.extract(paths[0], progress: progress)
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
        } catch is MeterFileRefusal where recording.hasBlocks && !options.separatesBlocks {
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
        let choices = all.map { MeterFileRefusal.Choice(.sheet, $0.name, "") }
        guard (1...sheetsMax).contains(sheets.count) else {
            throw MeterFileRefusal("the workbook has \(all.count) sheets, \(all.map(\.name).cited)", choices)
        }
        // Sheets of notes and totals have no series. A sheet that is only ambiguous is still a candidate.
        var found: [(name: String, rows: Int, result: Result<Self, MeterFileRefusal>)] = []
        for sheet in sheets {
            let rows = try sheet.head().count
            do {
                let file = try Self(options, nowMs: nowMs, progress: progress) {
                    try FileRecorders(options: $0, nowMs: nowMs).record(sheet, progress: report)
                }
                found.append((sheet.name, rows, .success(file)))
            } catch let refusal as MeterFileRefusal { found.append((sheet.name, rows, .failure(refusal))) }
            let plausible = found.filter { (try? $0.result.get()) != nil }
            guard plausible.count > 1 else { continue }
            throw MeterFileRefusal("several sheets have readings, such as \(plausible.map(\.name).cited)", choices)
        }
        let longest = found.max { $0.rows < $1.rows } ?? found[0]
        guard let read = found.first(where: { (try? $0.result.get()) != nil }) else { return try longest.result.get() }
        guard read.rows >= longest.rows else {
            throw MeterFileRefusal(
                "sheet \(read.name.cited) has readings, but the longer sheet \(longest.name.cited) is not understood",
                choices)
        }
        return try read.result.get()
    }
}
