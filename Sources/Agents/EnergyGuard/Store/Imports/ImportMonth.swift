import EnergyGuardRules
import Wire

/// The samples of one floor and month (UTC) in one revision of an import. It is written once.
struct ImportMonth: Equatable, Sendable, Codable {

    /// The parts of a month's key, `energy:imported:{floor}:{yyyy-mm}:{import}:{revision}`. A floor's keys are its index of imports.
    struct Name: Hashable, Sendable {
        let floor: Int
        let month: String
        let importID: String
        let revision: String

        static func prefix(floor: Int) -> String { "energy:imported:\(floor):" }

        static func month(atMs: Int64) -> String { String(EnergyTime.text(atMs).prefix(7)) }

        var key: Key { Key(Self.prefix(floor: floor) + "\(month):\(importID):\(revision)") }
    }

    /// Version 1 has no `exportedGaps`.
    static let formatVersion = 2

    private(set) var version = 1
    var samples = MeterSamples()
    /// The times without data that touch this month, in milliseconds since 1970; nil in the months of 0.3.0 and earlier.
    var gaps: [Range<Int64>]?
    /// The same for the export, if they differ from `gaps`.
    var exportedGaps: [Range<Int64>]? {
        didSet { if exportedGaps != nil { version = 2 } }
    }
    /// True if the registers were integrated from samples of power.
    var isFromPower: Bool?
    /// True if that integral is in doubt.
    var isEstimated: Bool?
}

extension ImportMonth.Name {
    /// Returns nil for the key of anything else.
    init?(_ key: Key) {
        let parts = key.description.split(separator: ":")
        guard parts.count == 6, let floor = Int(parts[2]) else { return nil }
        self.init(floor: floor, month: String(parts[3]), importID: String(parts[4]), revision: String(parts[5]))
    }
}

/// Divides a file's readings into months, and holds only the month in progress.
struct ImportMonthBuilder {
    /// A file that was summed from power keeps this much of its power at both ends. The energy between it and the next file is
    /// integrated from that.
    private static let edgeMs = 2 * QuarterEnergy.lengthMs

    private let file: ImportFile
    private let importID: String
    private let revision: String
    private let powerSpans: [Int: ClosedRange<Int64>]
    private var open: (name: ImportMonth.Name, endMs: Int64, month: ImportMonth)?
    private var closed: [(name: ImportMonth.Name, month: ImportMonth)] = []

    init(_ file: ImportFile, importID: String, revision: String) {
        (self.file, self.importID, self.revision) = (file, importID, revision)
        powerSpans = file.isFromPower ? Dictionary(file.parts.map { ($0.floor, $0.span) }) { first, _ in first } : [:]
    }

    var closedCount: Int { closed.count }

    /// Adds a reading. They come floor by floor, in the order of time.
    mutating func add(_ reading: Reading) {
        var reading = reading
        if file.derivesPower { reading.kw = nil }
        let atMs = reading.timestampMs
        if open?.name.floor != reading.piano || atMs >= open?.endMs ?? .min {
            close()
            let name = ImportMonth.Name(
                floor: reading.piano, month: ImportMonth.Name.month(atMs: atMs), importID: importID, revision: revision)
            let endMs = ConsumptionPeriod.month.next(after: atMs, zone: .utc)
            let missing = file.missing[reading.piano] ?? MissingTimes()
            let month = ConsumptionPeriod.month.start(of: atMs, zone: .utc)..<endMs
            let (gaps, exportedGaps) = (missing.drawn.touching(month), missing.exported.touching(month))
            open = (
                name, endMs,
                ImportMonth(
                    gaps: gaps, isFromPower: file.isFromPower ? true : nil,
                    isEstimated: file.isEstimated ? true : nil)
            )
            if exportedGaps != gaps { open?.month.exportedGaps = exportedGaps }
        }
        open?.month.samples.insert(reading, atMs: atMs)
        if let kw = reading.kw, let span = powerSpans[reading.piano],
            min(atMs - span.lowerBound, span.upperBound - atMs) <= Self.edgeMs
        {
            open?.month.samples.power.insert(.init(atMs: atMs, kw: kw))
        }
    }

    /// Ends the month in progress.
    mutating func close() {
        if let last = open.take() { closed.append((last.name, last.month)) }
    }

    /// Returns the months that were closed since the previous call.
    mutating func takeClosed() -> [(name: ImportMonth.Name, month: ImportMonth)] {
        defer { closed = [] }
        return closed
    }
}

extension [Range<Int64>] {
    /// The gaps, which ascend, that overlap a range or end at its start.
    fileprivate func touching(_ range: Range<Int64>) -> Self {
        Array(within(range.lowerBound..<Int64.max, by: \.upperBound).prefix { $0.lowerBound < range.upperBound })
    }
}
