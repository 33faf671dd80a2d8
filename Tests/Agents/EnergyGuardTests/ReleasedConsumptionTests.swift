import EnergyGuardRules
import Foundation
import JSON
import Testing

@testable import EnergyGuard

/// Reads the documents that release 0.1.0 wrote in `Tests/Process/Released/write_consumption.py`.
@Suite struct ReleasedConsumptionTests {
    private struct Floor: Decodable {
        let keys: [String: String]
        /// The release's answers: the energy and whether it is complete.
        let hour, day: [String]

        func document<Document: Decodable>(_ key: String) throws -> Document? {
            try keys[key].map { try JSONDocument.decode(Document.self, from: Array($0.utf8)) }
        }
    }

    /// 2026-10-29T00:00:00Z.
    private static let startMs: Int64 = 1_793_232_000_000
    private let range = startMs..<startMs + 5 * 86_400_000

    private func floor(_ number: Int) throws -> Floor {
        let file = URL(filePath: #filePath).appending(path: "../../../Process/Released/0.1.0/consumption.json")
            .standardized
        return try #require(try JSONDecoder().decode([String: Floor].self, from: Data(contentsOf: file))["\(number)"])
    }

    private func consumption(
        _ floor: Floor, by period: ConsumptionPeriod, baseline: LearnedBaseline?, document: DetectorDocument?,
        samples: RegisterSamples?
    ) throws -> [Consumption] {
        let months: [ReleasedConsumption.Quarters] = try ["kwh:2026-10", "kwh:2026-11"].compactMap(floor.document)
        let quarters = ReleasedConsumption(months: months, baseline: baseline, waiting: document?.released)
            .quarters(continuedBy: EnergyCurve(samples ?? RegisterSamples()), in: range)
        return Consumption.list(quarters, by: period, fromMs: range.lowerBound, toMs: range.upperBound, zone: .utc)
    }

    @Test(arguments: 1...4, [ConsumptionPeriod.hour, .day])
    func `stored consumption reads as the release answered`(number: Int, period: ConsumptionPeriod) throws {
        let floor = try floor(number)
        let document = try (floor.document("detector") as DetectorDocument?)?.migrated
        let found = try consumption(
            floor, by: period, baseline: floor.document("baseline"), document: document, samples: document?.samples)
        let expected = (period == .hour ? floor.hour : floor.day).map { $0.split(separator: " ") }
        try #require(found.count == expected.count && found.contains { $0.kwh != nil })
        for (index, (found, expected)) in zip(found, expected).enumerated() {
            #expect(abs((found.kwh ?? -1) - (Double(expected[0]) ?? -1)) < 6e-4, "\(index): \(found), \(expected)")
            #expect(found.isComplete == (expected[1] == "True"), "\(index): \(found), \(expected)")
        }
    }

    @Test(arguments: 1...4)
    func `a new detector continues where the release stopped`(number: Int) throws {
        let floor = try floor(number)
        var world = DetectorWorld()
        world.batchMax = 100
        world.restore(
            floor: number, document: try #require(floor.keys["detector"]), baseline: try floor.document("baseline"))
        let released = try #require(try world.stored(number).document)
        let last = try #require(released.state.register)
        let before = try consumption(
            floor, by: .hour, baseline: world.baselines[number], document: released, samples: released.samples)
        world.publish(
            (Int64(1)...300).map {
                Reading(
                    piano: number, kwh: last.lastKwh + Double($0) / 10, kw: 6, amp: 9, volt: 230,
                    timestampMs: last.lastMs + $0 * 60_000)
            }, receivedMs: try #require(released.receivedMs) + 1)
        try world.settle()
        let baseline = try JSONDocument.decode(
            LearnedBaseline.self, from: JSONDocument.encode(try #require(world.baselines[number])))
        let after = try consumption(
            floor, by: .hour, baseline: baseline, document: try world.stored(number).document,
            samples: try world.results(floor: number).samples)
        func sum(_ hours: [Consumption]) -> Double { hours.compactMap(\.kwh).reduce(0, +) }
        #expect(abs(sum(after) - sum(before) - 30) < 1e-4)
        let joint = try #require(after.firstIndex { $0.toMs > last.lastMs })
        #expect(after[..<joint] == before[..<joint])
        #expect(after[joint].isComplete == (number != 2), "floor 2 began within that hour")
    }
}
