import Foundation
import JSON
import Testing

@testable import EnergyGuardRules

/// The optional members that mark a meter with solar panels behind it.
struct StoredExportTests {
    private struct Fixture: Codable {
        var observations: ObservationList
        var watch: BaseLoadWatch
    }

    @Test(arguments: [true, false]) func `marks of export are kept, and may be absent`(isMarked: Bool) throws {
        let path = URL(filePath: #filePath).appending(path: "../../../Process/Released/energy-exports-1.json")
        var text = try String(contentsOf: path.standardized, encoding: .utf8)
        if !isMarked { text = text.replacing(/"export\w+":[^,]+,/, with: "") }
        let stored = try JSONDocument.decode(Fixture.self, from: Array(text.utf8))
        #expect(try JSONValue(parsing: JSONDocument.encode(stored)) == JSONValue(parsing: Array(text.utf8)))
        #expect(stored.observations.observations.map(\.hasExported) == [false, isMarked])

        // Only an unmarked watch learns from the noon before its first hour.
        var watch = stored.watch
        watch.learn(past: 50, atMs: LiveFloor.monday - 12 * 3_600_000, zone: .utc)
        #expect((watch == stored.watch) == isMarked)
    }
}
