import CommandKit
import Settings
import StormoClient
import Wire

/// What `stormo kv import` has done.
struct KeyImportReport: Encodable, Sendable, Hashable {
    /// Keys that were set.
    var imported = 0
    /// Keys that were left alone, since they had a value.
    var existing = 0
    /// Keys that have expired since they were exported.
    var expired = 0
    /// Lines that could not be imported.
    var failed = 0

    /// One line for people.
    var line: String {
        var parts = ["imported \(Text.grouped(Double(imported))) keys"]
        if existing > 0 { parts.append("\(Text.grouped(Double(existing))) had a value") }
        if expired > 0 { parts.append("\(Text.grouped(Double(expired))) have expired") }
        if failed > 0 { parts.append("\(Text.grouped(Double(failed))) failed") }
        return parts.joined(separator: ", ")
    }
}

/// An import that has not set every key.
struct ImportFailed: ExitingError, Hashable, Sendable, CustomStringConvertible {
    let description: String
    /// Whether any key was set, or may have been.
    let isPartial: Bool

    var exitCode: Int32 { isPartial ? CommandExit.partial : CommandExit.failure }
}

/// Sets the keys of exported lines.
struct KeyImport {
    /// Writes in flight at once: enough to fill the journals' batches, a small share of what a node takes.
    static let inFlightMax = 256
    /// Lines that may fail. More are no accident: it is the wrong file, or the cluster is away.
    static let failuresMax = 100

    /// Sets one key; false when it was to be absent and is not.
    typealias Write = @Sendable (ImportedKey) async throws -> Bool

    private let write: Write
    private var detector: ValueFormatDetector
    private var ignoredFields = IgnoredFields(known: KeyDocument.fieldNames)
    private var hasExplainedFormat = false
    private var notes: [String] = []
    /// Whether any line was a document of an export.
    private var isExport = false
    private var isAnySet = false
    /// What was done so far.
    private(set) var report = KeyImportReport()
    /// Lines that were taken.
    private(set) var lines = 0
    /// Why it is not worth going on.
    private(set) var end: String?

    /// An import that sets keys by `write`. Without a format, the input's first lines decide it.
    init(format: ValueFormat? = nil, write: @escaping Write) {
        detector = ValueFormatDetector(given: format)
        self.write = write
    }

    /// Returns the new remarks on how the input was understood, and forgets them.
    mutating func drainNotes() -> [String] {
        defer { notes = [] }
        return notes
    }

    /// Imports some lines and returns when all of them are settled, with what is wrong with those that failed. No more are
    /// taken once there is an `end`. Lines may be held back until their format is known, at most until a call with `isLast`.
    mutating func take(_ texts: [[UInt8]], nowMs: UInt64, isLast: Bool = false) async -> [String] {
        var problems: [String] = []
        var batch: [ImportedKey] = []
        var names: Set<Key> = []
        for text in detector.release(after: texts, isEnd: isLast) {
            lines += 1
            // The last line of many files is blank.
            if TextLine.isBlank(text) { continue }
            do throws(MalformedDocument) {
                let key = try read(text, nowMs: nowMs)
                isExport = true
                guard let key else {
                    report.expired += 1
                    continue
                }
                // The last line of a key counts: one that comes again waits for the one before.
                if batch.count == Self.inFlightMax || names.contains(key.key) {
                    problems += await set(batch)
                    (batch, names) = ([], [])
                }
                batch.append(key)
                names.insert(key.key)
            } catch {
                report.failed += 1
                problems.append("line \(lines) \(error)")
                if !isExport { end = end ?? "this is no export: nothing was imported" }
            }
            endAfterFailures()
            if end != nil { break }
        }
        problems += await set(batch)
        endAfterFailures()
        return problems
    }

    private mutating func read(_ text: [UInt8], nowMs: UInt64) throws(MalformedDocument) -> ImportedKey? {
        if lines == 1 { try TextLine.checkFirst(text, marker: [UInt8(ascii: "{")]) }
        let document = try KeyDocument(text)
        let format = detector.format ?? .text
        if let line = detector.evidenceLine, format == .json, document.evidentFormat == .text {
            throw MalformedDocument(
                description: "is of an export, but line \(line) is an item of GET /kv: import the two kinds separately")
        }
        if detector.isAssumed, document.isAmbiguous {
            end = "give --values text for an export of 'kv scan', or --values json for items of GET /kv"
            throw MalformedDocument(description: "has a string that may be a value's bytes or its JSON")
        }
        let key = try ImportedKey(line: lines, document, as: format, nowMs: nowMs)
        notes += ignoredFields.notes(on: document.object, line: lines)
        if !hasExplainedFormat, let line = detector.evidenceLine, format == .json {
            hasExplainedFormat = true
            notes.append("line \(line) has the form of the HTTP API, so all values are stored as JSON (--values json)")
        }
        return key
    }

    private mutating func endAfterFailures() {
        guard end == nil, report.failed >= Self.failuresMax else { return }
        end = "too many lines failed: stopped at line \(lines)"
    }

    /// Why not every key was set; nil when all were. `reason` is what has ended the import.
    func failure(_ reason: String? = nil) -> ImportFailed? {
        let reasons = [report.failed > 0 ? "\(report.failed) lines were not imported" : nil, end, reason]
        let text = reasons.compactMap { $0 }.joined(separator: "; ")
        return text.isEmpty ? nil : ImportFailed(description: text, isPartial: isAnySet)
    }

    private mutating func set(_ batch: [ImportedKey]) async -> [String] {
        let write = write
        let outcomes = await withTaskGroup(of: (line: Int, isSet: Result<Bool, any Error>).self) { group in
            for key in batch {
                group.addTask {
                    do {
                        let isSet = try await write(key)
                        return (key.line, .success(isSet))
                    } catch { return (key.line, .failure(error)) }
                }
            }
            var outcomes: [(line: Int, isSet: Result<Bool, any Error>)] = []
            for await outcome in group { outcomes.append(outcome) }
            return outcomes.sorted { $0.line < $1.line }
        }
        var problems: [String] = []
        for (line, isSet) in outcomes {
            switch isSet {
            case .success(true):
                report.imported += 1
                isAnySet = true
            case .success(false): report.existing += 1
            case .failure(let error):
                report.failed += 1
                problems.append("line \(line): \(error)")
                if case .outcomeUnknown? = error as? ClientError { isAnySet = true }
            }
        }
        return problems
    }
}
