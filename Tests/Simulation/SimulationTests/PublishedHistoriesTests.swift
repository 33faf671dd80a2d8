import Foundation
import RealData
import Testing

/// The search for an order must come to the known verdicts of histories that others have published.
@Suite struct PublishedHistoriesTests {
    @Test(.enabled(if: RealData.has("linearizability"), Comment(rawValue: RealData.hint)))
    func `all verdicts are the known ones`() throws {
        let folder = try #require(RealData.folder(of: "linearizability"))
        let entries = try PublishedHistories.entries(of: folder)
        #expect(entries.contains(where: \.isLinearizable) && entries.contains { !$0.isLinearizable })
        for entry in entries {
            #expect(try PublishedHistories.verdict(entry) == entry.isLinearizable, "\(entry.path)")
        }
    }
}

/// Files that belong to the tests.
enum Fixtures {
    static let folder = URL(filePath: #filePath).deletingLastPathComponent().appending(path: "Fixtures")
}
