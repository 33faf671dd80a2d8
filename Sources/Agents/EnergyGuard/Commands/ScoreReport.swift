import CommandKit
import EnergyGuardRules
import Settings

/// The result of `stormo energy score`.
struct ScoreReport: Encodable, Sendable {
    struct Detection: Encodable, Sendable {
        enum Verdict: String, Encodable {
            case found
            case falseAlert = "false"
            /// The benchmark does not score the beginning of a file.
            case probation
        }

        let row: Int
        let timestamp: String
        let value: Double
        let type: AlertType
        let anomaly: AnomalyKind?
        let score: Double?
        let verdict: Verdict
    }

    struct File: Encodable, Sendable {
        let name: String
        let windows: Int
        let found: Int
        /// Lines that are no `timestamp,value`.
        let skipped: Int
        let falseRows: Int
        let points: Double
        let detections: [Detection]?
    }

    struct Selection: Encodable, Sendable {
        let models: String
        let threshold: Double

        init(_ settings: PatternSettings) { (models, threshold) = (settings.models.rawValue, settings.threshold) }
    }

    struct Validation: Encodable, Sendable {
        struct Fold: Encodable, Sendable {
            let category: String
            let selected: Selection
            let points: Double
            /// Absent for a category without windows.
            let score: Double?
        }

        let scores: [String: Double]
        let folds: [Fold]
        let selected: Selection

        init(_ validation: CrossValidation) {
            scores = ScoreReport.byProfile(validation.scores)
            folds = validation.folds.map {
                Fold(
                    category: $0.category, selected: Selection($0.selected), points: $0.score.points,
                    score: $0.score.normalised)
            }
            selected = Selection(validation.selected)
        }
    }

    /// The scores with the settings of the live detector.
    let scores: [String: Double]
    let settings = Selection(PatternSettings())
    let files: [File]
    let rows: Int
    let rowsPerSecond: Int
    var crossValidation: Validation?

    init(_ corpus: [(LabelledSeries, [LabelledSeries.Detection])], elapsedMs: UInt64, listsDetections: Bool) {
        var totals = CorpusScore.Profile.all.map(CorpusScore.init)
        files = corpus.map { series, detections in
            let (rows, detected) = (series.values.count, detections.map(\.row))
            let points = totals.indices.map { totals[$0].add(rows: rows, windows: series.windows, detected: detected) }
            let listed = detections.map { Detection($0, in: series) }
            return File(
                name: series.name, windows: series.windows.count,
                found: series.windows.count { window in listed.contains { $0.verdict == .found && window ~= $0.row } },
                skipped: series.skipped, falseRows: listed.count { $0.verdict == .falseAlert }, points: points[0],
                detections: listsDetections ? listed : nil)
        }
        scores = Self.byProfile(totals)
        rows = corpus.reduce(0) { $0 + $1.0.values.count }
        rowsPerSecond = Int(Double(rows) * 1_000 / Double(max(1, elapsedMs)))
    }

    var lines: [String] {
        var totals = ["score  \(Self.text(scores))"]
        if let crossValidation { totals.append("cross-validated  \(Self.text(crossValidation.scores))") }
        totals.append("speed  \(rowsPerSecond) rows a second")
        return Array([detectionLines, fileLines, foldLines, totals].filter { !$0.isEmpty }.joined(separator: [""]))
    }

    private var detectionLines: [String] {
        guard files.contains(where: { $0.detections != nil }) else { return [] }
        var table = TextTable([
            .init("FILE"), .init("ROW", right: true), .init("TIME"), .init("VALUE", right: true), .init("KIND"),
            .init("SCORE", right: true), .init("VERDICT"),
        ])
        for file in files {
            for found in file.detections ?? [] {
                table.add([
                    file.name, "\(found.row)", found.timestamp, Text.fixed(found.value, digits: 2),
                    found.anomaly?.rawValue ?? found.type.rawValue, Self.text(found.score), found.verdict.rawValue,
                ])
            }
        }
        return table.lines
    }

    private var fileLines: [String] {
        var table = TextTable([
            .init("FILE"), .init("WINDOWS", right: true), .init("FOUND", right: true), .init("FALSE", right: true),
            .init("POINTS", right: true),
        ])
        for file in files {
            table.add([
                file.name, "\(file.windows)", "\(file.found)", "\(file.falseRows)", Text.fixed(file.points, digits: 2),
            ])
        }
        return table.lines
    }

    private var foldLines: [String] {
        guard let crossValidation else { return [] }
        var table = TextTable([
            .init("LEFT OUT"), .init("MODELS"), .init("THRESHOLD", right: true), .init("POINTS", right: true),
            .init("SCORE", right: true),
        ])
        for fold in crossValidation.folds {
            table.add([
                fold.category, fold.selected.models, "\(fold.selected.threshold)", Text.fixed(fold.points, digits: 2),
                Self.text(fold.score),
            ])
        }
        table.add(["(none)", crossValidation.selected.models, "\(crossValidation.selected.threshold)"])
        return table.lines
    }

    private static func byProfile(_ scores: [CorpusScore]) -> [String: Double] {
        scores.reduce(into: [:]) { $0[$1.profile.name] = $1.normalised }
    }

    private static func text(_ score: Double?) -> String { score.map { Text.fixed($0, digits: 1) } ?? "-" }

    private static func text(_ scores: [String: Double]) -> String {
        CorpusScore.Profile.all.compactMap { profile in scores[profile.name].map { "\(profile.name) \(text($0))" } }
            .joined(separator: ", ")
    }
}

extension ScoreReport.Detection {
    fileprivate init(_ detection: LabelledSeries.Detection, in series: LabelledSeries) {
        let (row, alert) = detection
        let isInWindow = series.windows.contains { $0.contains(row) }
        self.init(
            row: row, timestamp: EnergyTime.text(series.times[row]), value: series.values[row], type: alert.type,
            anomaly: alert.finding.anomaly, score: alert.finding.score,
            verdict: row < CorpusScore.probation(rows: series.values.count)
                ? .probation : isInWindow ? .found : .falseAlert)
    }
}
