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
            let scored = try await runStormo(["energy", "score", "--nab", corpus, "-o", "json"], in: directory)
            struct Report: Decodable {
                let scores: [String: Double]
                let rowsPerSecond: Int
            }
            let decoder = JSONDecoder()
            decoder.keyDecodingStrategy = .convertFromSnakeCase
            let report = try decoder.decode(Report.self, from: Data(scored.output.utf8))
            #expect(report.scores["standard"] ?? 0 > 70, "\(report)")
            #expect(report.rowsPerSecond > 100_000)
        }
    }
}
