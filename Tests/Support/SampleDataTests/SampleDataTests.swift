import Foundation
import Testing

@testable import SampleData

@Suite struct SampleDataTests {
    private static let folder = URL(filePath: #filePath).appending(path: "../../../../deploy/sample-data").standardized

    @Test(arguments: SampleData.files.map(\.name))
    func `the shipped files are made bit for bit`(name: String) throws {
        let file = try #require(SampleData.files.first { $0.name == name })
        let shipped = try String(contentsOf: Self.folder.appending(path: name), encoding: .utf8)
        #expect(file.text() == shipped, "`make sample-data` makes \(name) again")
    }

    @Test func `another seed gives another day, the same one always`() {
        #expect(OrderDay.csv(seed: 2) == OrderDay.csv(seed: 2))
        #expect(OrderDay.csv(seed: 2) != OrderDay.csv(seed: 3))
    }

    @Test func `logarithm and powers are those of the system, up to the last bits`() {
        for number in [1e-300, 0.001, 0.7, 1, 1.4142135, 2, 12_345.678, 1e300] {
            #expect(abs(Exact.logarithm(number) - log(number)) <= 1e-15 * abs(log(number)))
        }
        for number in [-700, -3.3, -1e-9, 0, 0.5, 1, 42.42, 700] {
            #expect(abs(Exact.exponential(number) / exp(number) - 1) < 1e-13)
        }
        #expect(abs(Exact.power(7, 0.74) / pow(7, 0.74) - 1) < 1e-14)
        #expect(decimals(-0.0451, 3) == "-0.045" && decimals(12.9996, 3) == "13.000" && decimals(7.5, 0) == "8")
    }

    /// The numbers of a file's columns, by their names.
    private func columns(_ text: String) -> [String: [Double]] {
        let rows = text.split(separator: "\n").map { $0.split(separator: ",") }
        return Dictionary(
            uniqueKeysWithValues: rows[0].indices.map { column in
                (String(rows[0][column]), rows.dropFirst().compactMap { Double($0[column]) })
            })
    }

    /// Over several days, so that chance has no say.
    @Test func `orders are spread as it was published`() throws {
        var (times, weights, distances): ([Double], [Double], [Double]) = ([], [], [])
        var shares: [Double] = []
        var surplus: [Double] = []
        for seed in 1...20 as ClosedRange<UInt64> {
            let day = columns(OrderDay.csv(seed: seed))
            let time = try #require(day["time"])
            times += time
            weights += try #require(day["weight_kg"])
            let places = try ["origin_lat", "origin_lon", "destination_lat", "destination_lon"].map {
                try #require(day[$0])
            }
            for order in time.indices {
                let north = (places[0][order] - places[2][order]) * 111_195
                let east = (places[1][order] - places[3][order]) * 111_195 * 0.7445
                distances.append((north * north + east * east).squareRoot())
            }
            let shops = Dictionary(grouping: time.indices) { [places[0][$0], places[1][$0]] }.values.map(\.count)
            shares.append(Double(shops.sorted(by: >).prefix(9).reduce(0, +)) / Double(time.count))
            // At the height of the evening, counts of ten minutes against their mean.
            let counts = (0..<12).map { part in
                Double(time.count { (70_200..<77_400).contains($0) && Int($0 - 70_200) / 600 == part })
            }
            let mean = counts.reduce(0, +) / 12
            surplus.append(counts.map { ($0 - mean) * ($0 - mean) }.reduce(0, +) / 11 / mean)
        }
        func hour(_ hour: Double) -> Double {
            Double(times.count { (hour..<hour + 1).contains($0 / 3_600) }) / Double(times.count)
        }
        #expect((0.12...0.17).contains(hour(20)) && (0.09...0.13).contains(hour(13)))
        #expect(hour(16) < 0.5 * hour(13) && hour(4) < 0.01)
        #expect(surplus.reduce(0, +) / 20 > 1.4, "independent orders would give 1")
        #expect((0.35...0.43).contains(shares.reduce(0, +) / 20))
        for (kilograms, share) in [(0.25, 0.21), (0.5, 0.41), (1, 0.61), (2, 0.76), (5, 0.87), (10, 0.94), (15, 0.97)] {
            #expect(abs(Double(weights.count { $0 <= kilograms }) / Double(weights.count) - share) < 0.015)
        }
        distances.sort()
        func length(_ share: Double) -> Double { distances[Int(share * Double(distances.count))] }
        #expect((1_800...2_100).contains(length(0.5)) && (3_400...4_400).contains(length(0.9)) && length(0.99) > 6_000)
    }

    @Test func `floors have days, weeks, a holiday and faults`() throws {
        let weeks = columns(MeterWeeks.csv(seed: 1))
        let (floors, powers) = (try #require(weeks["piano"]), try #require(weeks["sensore2_kw"]))
        let (volts, stamps) = (try #require(weeks["sensore3_tensione"]), try #require(weeks["timestamp"]))
        let registers = try #require(weeks["sensore1_kwh"])
        for floor in [1.0, 2, 3] {
            let rows = floors.indices.filter { floors[$0] == floor }
            /// Mean power of some days between two hours of Rome's clock.
            func mean(_ days: [Int], _ hours: Range<Double>) -> Double {
                let found = rows.filter { row in
                    let minutes = (stamps[row] - 1_779_660_000_000) / 60_000
                    return days.contains(Int(minutes) / 1_440)
                        && hours.contains((minutes / 60).truncatingRemainder(dividingBy: 24)) && powers[row] < 30
                }
                return found.reduce(0) { $0 + powers[$1] } / Double(found.count)
            }
            let working = mean([0, 1, 2, 3], 10..<12)
            #expect(working > 1.3 * mean([0, 1, 2, 3], 1..<5))
            #expect(working > 1.3 * mean([6, 8, 13], 10..<12), "Sundays and Republic Day")
            #expect(zip(rows, rows.dropFirst()).allSatisfy { registers[$0] < registers[$1] && stamps[$0] < stamps[$1] })
            let normal = rows.count { (207...253).contains(volts[$0]) }
            #expect(Double(normal) > 0.99 * Double(rows.count) && normal < rows.count)
        }
        #expect(floors.count { $0 == 1 } == 10_080 && floors.count { $0 == 2 } < 10_080, "a meter was silent")
        #expect(powers.count { $0 == 0 } == 2 && powers.count { $0 > 30 } == 1)
    }
}
