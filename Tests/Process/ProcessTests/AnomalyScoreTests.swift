import Foundation
import Testing

extension ProcessTests {
    /// The quality and speed of anomaly detection on labelled series.
    @Suite struct AnomalyScoreTests {
        private static let corpus = ProcessInfo.processInfo.environment["STORMO_TEST_DATA"].map { "\($0)/nab" }

        @Test(.enabled(if: corpus != nil, "no real data: see STORMO_TEST_DATA in CONTRIBUTING.md"))
        func `the detector finds the anomalies of others' series`() async throws {
            let corpus = try #require(Self.corpus)
            let directory = try TestDirectory()
            let scored = try await runStormo(
                ["energy", "score", "--nab", corpus, "--detections", "-o", "json"], in: directory, within: 120)
            struct Report: Decodable {
                struct Selection: Decodable, Equatable {
                    let models: String
                    let threshold: Double
                }
                struct Validation: Decodable {
                    let scores: [String: Double]
                    let selected: Selection
                }
                struct File: Decodable {
                    struct Detection: Decodable { let verdict: String }
                    let falseRows: Int
                    let detections: [Detection]
                }
                let scores: [String: Double]
                let settings: Selection
                let crossValidation: Validation
                let files: [File]
            }
            let decoder = JSONDecoder()
            decoder.keyDecodingStrategy = .convertFromSnakeCase
            let report = try decoder.decode(Report.self, from: Data(scored.output.utf8))
            #expect(report.scores["standard"] ?? 0 > 70, "\(report)")
            #expect(report.crossValidation.scores["standard"] ?? 0 > 65, "\(report.crossValidation)")
            #expect(report.crossValidation.selected == report.settings, "the detector uses what the corpus selects")
            #expect(report.files.allSatisfy { $0.falseRows == $0.detections.count { $0.verdict == "false" } })
        }
    }
}
