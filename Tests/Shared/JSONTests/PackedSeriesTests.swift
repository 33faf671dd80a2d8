import Testing

@testable import JSON

@Suite struct PackedSeriesTests {
    private func bits(_ series: [[Double]]?) -> [[UInt64]]? { series?.map { $0.map(\.bitPattern) } }

    @Test(
        arguments: [
            [5.1, 4.25, -1.8, 0], [1_798_236_371_069, 1_798_236_401_070], [.nan, 0.041666667, .nan, 1e-9],
            [0.1 + 0.2, 1], [-0.0], [1e300, -1e300, .infinity, .leastNonzeroMagnitude], [9e15, -9e15, 9e15],
            [1e14, 0.001], [],
        ] as [[Double]])
    func everyNumberComesBackToTheLastBit(values: [Double]) throws {
        let series = [values, values.reversed()]
        let read = try JSONDocument.decode(PackedSeries.self, from: JSONDocument.encode(PackedSeries(series)))
        #expect(bits(read.series) == bits(series))
    }

    @Test func measurementsTakeTwoBytesEach() {
        let volts = (0..<100).map { Double(2_250 + $0 * $0 % 97) / 10 }
        let register = (0..<100).map { Double(48_000_000 + 41 * $0) / 1_000 }
        #expect(PackedSeries([volts, register]).bytes.count < 2 * 200)
    }

    @Test func whatIsCutShortOrDamagedNeverTraps() {
        let bytes = PackedSeries([[1.5, .nan, -300.25], [0.1 + 0.2, 1, 2]]).bytes
        for count in bytes.indices {
            #expect(PackedSeries(bytes: Array(bytes[..<count]))?.series.count ?? 0 < 2)
            for byte in UInt8.min...UInt8.max {
                var damaged = bytes
                damaged[count] = byte
                #expect(Set(PackedSeries(bytes: damaged)?.series.map(\.count) ?? []).count <= 1)
            }
        }
        #expect(PackedSeries(bytes: Array(repeating: 0xFF, count: 40)) == nil)
    }
}
