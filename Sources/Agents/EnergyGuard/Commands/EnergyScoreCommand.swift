import ArgumentParser
import CommandKit
import EnergyGuardRules
import JSON
import Settings
import WireTransport

/// `stormo energy score`.
struct EnergyScoreCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "score", abstract: "Run the anomaly detector on labelled series, and score it.",
        discussion: """
            The directory is in the format of the Numenta Anomaly Benchmark: files of timestamp,value in folders, and \
            labels/combined_windows.json. All files are judged with the same threshold.

              stormo energy score --nab NAB
            """)

    @Option(help: "The corpus: the folder with labels.") var nab: String
    @OptionGroup var format: OutputOptions

    private static let bytesMax = 64 << 20

    private struct Report: Encodable, Sendable {
        struct File: Encodable, Sendable {
            let name: String
            let windows: Int
            let found: Int
            /// Lines that are no `timestamp,value`.
            let skipped: Int
            let falseRows: Int
            let points: Double
        }

        let scores: [String: Double]
        let files: [File]
        let rows: Int
        let rowsPerSecond: Int
    }

    func run() throws {
        let path = "\(nab)/labels/combined_windows.json"
        guard case .object(let labels) = try JSONValue(parsing: Files.read(path, bytesMax: Self.bytesMax)) else {
            throw ConfigurationError.refused("\(path): expected an object with the windows of each file")
        }
        var scores = CorpusScore.Profile.all.map { ($0.name, CorpusScore($0)) }
        var (files, rows, elapsedMs) = ([Report.File](), 0, UInt64(0))
        for label in labels.members.sorted(by: { $0.name < $1.name }) {
            let candidates = ["\(nab)/\(label.name)", "\(nab)/data/\(label.name)"]
            guard let file = candidates.first(where: Files.exists) else { continue }
            let series = try LabelledSeries(Files.read(file, bytesMax: Self.bytesMax), windows: label.value, path: file)
            let start = SystemClock.monotonicMs
            let detected = series.anomalies()
            elapsedMs += SystemClock.monotonicMs - start
            rows += series.values.count
            var points = 0.0
            for index in scores.indices.reversed() {
                points = scores[index].1.add(rows: series.values.count, windows: series.windows, detected: detected)
            }
            let scored = detected.filter { $0 >= CorpusScore.probation(rows: series.values.count) }
            files.append(
                Report.File(
                    name: label.name, windows: series.windows.count,
                    found: series.windows.count { window in scored.contains(where: window.contains) },
                    skipped: series.skipped,
                    falseRows: scored.count { row in !series.windows.contains { $0.contains(row) } }, points: points))
        }
        guard !files.isEmpty else { throw ConfigurationError.refused("none of the files in \(path) is in \(nab)") }
        var table = TextTable([
            .init("FILE"), .init("WINDOWS", right: true), .init("FOUND", right: true), .init("FALSE", right: true),
            .init("POINTS", right: true),
        ])
        for file in files {
            table.add([
                file.name, "\(file.windows)", "\(file.found)", "\(file.falseRows)", Text.fixed(file.points, digits: 2),
            ])
        }
        let report = Report(
            scores: Dictionary(
                scores.compactMap { name, score in score.normalised.map { (name, $0) } }, uniquingKeysWith: { $1 }),
            files: files, rows: rows, rowsPerSecond: Int(Double(rows) * 1_000 / Double(max(1, elapsedMs))))
        let totals = CorpusScore.Profile.all.compactMap { profile in
            report.scores[profile.name].map { "\(profile.name) \(Text.fixed($0, digits: 1))" }
        }
        format.print(
            report,
            lines: table.lines + [
                "", "score  \(totals.joined(separator: ", "))", "speed  \(report.rowsPerSecond) rows a second",
            ])
    }
}

/// A series with the windows in which something is wrong.
private struct LabelledSeries {
    var times: [Int64] = []
    var values: [Double] = []
    var windows: [ClosedRange<Int>] = []
    var skipped = 0

    init(_ bytes: [UInt8], windows labelled: JSONValue, path: String) throws {
        for line in String(decoding: bytes, as: UTF8.self).split(whereSeparator: \.isNewline).dropFirst() {
            let fields = line.split(separator: ",")
            guard fields.count == 2, let time = Self.time(fields[0]), let value = Double(fields[1]), value.isFinite
            else {
                skipped += 1
                if skipped == 1 { Console.error("\(path): skipped what is no timestamp,value: \(line.prefix(80))") }
                continue
            }
            times.append(time)
            values.append(value)
        }
        guard !values.isEmpty else {
            throw ConfigurationError.refused("\(path): expected lines of timestamp,value below a header, found none")
        }
        guard case .array(let pairs) = labelled else { return }
        for case .array(let ends) in pairs {
            let ends = ends.compactMap { end -> Int64? in
                if case .string(let text) = end { Self.time(text.prefix(19)) } else { nil }
            }
            guard ends.count == 2, let first = times.firstIndex(where: { $0 >= ends[0] }),
                let last = times.lastIndex(where: { $0 <= ends[1] }), first <= last
            else { continue }
            windows.append(first...last)
        }
    }

    /// The rows with which something unusual begins.
    func anomalies() -> [Int] {
        var model = SeriesModel()
        var episode = AnomalyEpisode()
        let settings = PatternSettings()
        return values.indices.filter { row in
            let halfHour = Baseline.Place(ms: times[row], zone: .utc).index
            return episode.begins(model.handle(values[row], halfHour: halfHour), step: row, settings: settings)
        }
    }

    private static func time(_ text: some StringProtocol) -> Int64? {
        EnergyTime.milliseconds(text.split(separator: " ").joined(separator: "T") + "Z")
    }
}
