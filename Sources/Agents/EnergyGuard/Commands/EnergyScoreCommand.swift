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
            The directory is in the format of the Numenta Anomaly Benchmark: files of timestamp,value in one folder per \
            category, and labels/combined_windows.json. Each file is evaluated as the power of a floor in UTC, and every \
            alert that the live detector would raise about its pattern is a detection.

            With several categories, each is also scored with the models and the threshold that are best on the others.

              stormo energy score --nab NAB --detections
            """)

    @Option(help: "The corpus: the folder with labels.") var nab: String
    @Flag(help: "Also print every detection.") var detections = false
    @Flag(inversion: .prefixedNo, help: "Cross-validate, which evaluates the corpus once for each candidate setting.")
    var crossValidation = true
    @OptionGroup var format: OutputOptions

    private static let bytesMax = 64 << 20

    func run() throws {
        let corpus = try readCorpus()
        let startMs = SystemClock.monotonicMs
        let detected = corpus.map { ($0, $0.detections(PatternSettings())) }
        var report = ScoreReport(detected, elapsedMs: SystemClock.monotonicMs - startMs, listsDetections: detections)
        if crossValidation, Set(corpus.map(\.category)).count > 1 {
            report.crossValidation = Self.crossValidate(corpus).map(ScoreReport.Validation.init)
        }
        format.print(report, lines: report.lines)
    }

    private func readCorpus() throws -> [LabelledSeries] {
        let path = "\(nab)/labels/combined_windows.json"
        guard case .object(let labels) = try JSONValue(parsing: Files.read(path, bytesMax: Self.bytesMax)) else {
            throw ConfigurationError.refused("\(path): expected an object with the windows of each file")
        }
        let corpus = try labels.members.sorted { $0.name < $1.name }.compactMap { label in
            try ["\(nab)/\(label.name)", "\(nab)/data/\(label.name)"].first(where: Files.exists).map { file in
                try LabelledSeries(
                    name: label.name, bytes: Files.read(file, bytesMax: Self.bytesMax), windows: label.value)
            }
        }
        guard !corpus.isEmpty else { throw ConfigurationError.refused("none of the files in \(path) is in \(nab)") }
        return corpus
    }

    private static func crossValidate(_ corpus: [LabelledSeries]) -> CrossValidation? {
        var line = LiveLine(isPatient: true)
        defer { line.clear() }
        return CrossValidation(
            corpus.enumerated().map { done, series in
                line.show("cross-validating: \(done) of \(corpus.count) files", change: nil)
                return CrossValidation.Series(
                    category: series.category, rows: series.values.count, windows: series.windows,
                    detections: CrossValidation.candidates.map { series.detections($0).map(\.row) })
            })
    }
}
