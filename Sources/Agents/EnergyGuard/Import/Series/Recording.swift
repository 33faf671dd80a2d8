import EnergyGuardRules
import Tables

/// A kind of value in a file: a column, or the rows of a column that have the same labels.
struct Channel: Sendable {
    /// The header of its column; nil in formats without columns.
    var column: String?
    /// What tells it from other channels of its column or file, such as `Injection Night`.
    var labels: [String] = []
    /// The meter that it belongs to, where a file names several.
    var meter = ""
    var meaning: ChannelMeaning
    /// The flag that names its column, and the unit given there.
    var flag: (name: MeterFileOptions.Name, unit: MeterUnit?)?
    /// A number whose decimal mark is in doubt. A comma between semicolons, and a point between commas, are the usual decimal marks.
    var unclearNumber: (text: String, hasUsualMark: Bool)?
    /// The cells without a number, and the first of them. One with a text such as `n/a` goes before an empty one.
    var blanks: (count: Int, line: Int, text: String)?

    var name: String { ([column ?? "", meter] + labels).filter { !$0.isEmpty }.joined(separator: ", ") }

    mutating func addBlank(_ cell: String, line: Int) {
        let text = cell == "-" ? "" : cell
        let first = blanks.flatMap { $0.text.isEmpty && !text.isEmpty ? nil : $0 } ?? (count: 0, line: line, text: text)
        blanks = ((blanks?.count ?? 0) + 1, first.line, first.text)
    }
}

/// The values of a file as series in time, before it is known which of them count and how. Every format is read into this form.
struct Recording: Sendable {
    private struct Key: Hashable {
        var channel: Int
        var floor: Int
    }

    static let channelsMax = 4_000
    /// Four values each of 100,000 floors.
    private static let seriesMax = 400_000

    var channels: [Channel] = []
    var findings = Findings()
    /// What the header of the time column says that its times mark.
    var stamps: MeterFileOptions.Stamps?
    /// The first and last time in the file, including rows without a value.
    var span: ClosedRange<Int64>?
    /// Whether the file writes its times in UTC.
    var isInUTC = false
    /// Ways to select rows, should several have the same time.
    var selectors: [MeterFileRefusal.Choice] = []
    /// Whether titles or headers stand between the rows.
    var hasBlocks = false
    /// Whether a header between the rows gives a column another unit, direction or medium.
    var hasUnlikeBlocks = false
    /// The cells above the table.
    var titles: [Words] = []
    /// See ``ValueLayout/ignored``.
    var ignoredColumns: [String] = []
    /// See ``ValueLayout/changing``.
    var totals: [ColumnTotal] = []
    /// Whether the source writes a row only when a value changes, as Home Assistant's history does.
    var holdsSamples = false
    private var spool = SeriesSpool()
    private var numbers: [Key: Int] = [:]
    /// The series that each channel was last added to.
    private var recent: [(floor: Int, series: Int)?] = []
    private(set) var floors: [Int] = []

    /// Returns the index of a new channel.
    mutating func add(_ channel: Channel) throws -> Int {
        guard channels.count < Self.channelsMax else {
            throw MeterFileRefusal(
                "the file has more than \(Self.channelsMax) series: choose rows with --select, or give --floor-column")
        }
        channels.append(channel)
        recent.append(nil)
        return channels.count - 1
    }

    mutating func append(_ value: Double, channel: Int, floor: Int, ms: Int64, lengthMs: Int64? = nil, line: Int) throws
    {
        if recent[channel]?.floor != floor {
            let key = Key(channel: channel, floor: floor)
            guard numbers[key] != nil || numbers.count < Self.seriesMax else {
                throw MeterFileRefusal("the file has more than \(Self.seriesMax) series of floors: import it in parts")
            }
            let series = numbers[key] ?? spool.addSeries()
            (numbers[key], recent[channel]) = (series, (floor, series))
        }
        let point = SeriesPoint(
            ms: ms, value: value, lengthSeconds: UInt32(clamping: (lengthMs ?? 0) / 1_000), line: UInt32(clamping: line)
        )
        if let series = recent[channel]?.series { try spool.append(point, to: series) }
    }

    mutating func moveLast(channel: Int, floor: Int, from oldMs: Int64, to newMs: Int64) {
        if let series = numbers[Key(channel: channel, floor: floor)] {
            spool.moveLast(of: series, from: oldMs, to: newMs)
        }
    }

    mutating func finish() {
        spool.finish()
        floors = Set(numbers.keys.map(\.floor)).sorted()
    }

    /// Drops the channels that `--select` does not name by their meter or a label.
    func selecting(_ options: MeterFileOptions) throws(MeterFileRefusal) -> Self {
        let kept = Set(
            channels.indices.filter { Set(options.selections).isSubset(of: channels[$0].labels + [channels[$0].meter]) }
        )
        guard !kept.isEmpty || options.selections.isEmpty else {
            throw MeterFileRefusal(
                "no series has \(options.selections.cited), which --select asks for; the file has \(channels.map(\.name).cited)"
            )
        }
        var selected = self
        selected.numbers = numbers.filter { kept.contains($0.key.channel) }
        return selected
    }

    /// Estimates the share of all readings that come before one.
    func share(before reading: Reading) -> Double {
        guard floors.count == 1, let span else {
            let (first, last) = (Double(floors.first ?? 0), Double(floors.last ?? 0))
            return (Double(reading.piano) - first) / (last - first + 1)
        }
        return min(1, max(0, Double(reading.timestampMs - span.lowerBound) / Double(span.count)))
    }

    func cursor(channel: Int, floor: Int) -> FinestCursor? {
        numbers[Key(channel: channel, floor: floor)].map { FinestCursor(spool.cursor($0)) }
    }
}
