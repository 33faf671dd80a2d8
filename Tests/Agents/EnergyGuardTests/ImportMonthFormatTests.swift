import ApplicationKit
import EnergyGuardRules
import Testing

@testable import EnergyGuard

/// The stored months of a file of six hours. In version 2, the export of its third hour is unknown.
@Suite struct ImportMonthFormatTests {
    private static let startMs: Int64 = 1_774_828_800_000
    private static let samples = """
        "samples":{"drawn":"BwCBoNLAp2eBurcDgbq3A4G6twOBurcDgbq3A4G6twMAAQUHBQcFBwEpAQsKCx4f",\
        "exported":"BwCBoNLAp2eBurcDgbq3A4G6twOBurcDgbq3A4G6twMBAQELAQsVCwABAQEBAQEB","power":"AAAA"}
        """

    @Test(
        arguments: [
            (#"{"gaps":[],\#(samples),"version":1}"#, 0.0),
            (#"{"exportedGaps":[[1774836000000,1774839600000]],"gaps":[],\#(samples),"version":2}"#, nil),
        ] as [(String, Double?)])
    func `each version opens whole`(stored: String, thirdHourKwh: Double?) throws {
        let month = try ImportMonth(storedBytes: Array(stored.utf8))
        let file = MeterSources.File(month.samples, isSummed: true, gaps: month.gaps, exportedGaps: month.exportedGaps)
        let range = Self.startMs..<Self.startMs + 6 * 3_600_000
        let quarters = MeterSources(live: MeterSamples(), files: [file]).quarters(in: range)
        let hours = [quarters.drawn, quarters.exported].map {
            Consumption.list($0, by: .hour, fromMs: range.lowerBound, toMs: range.upperBound, zone: .utc).map(\.kwh)
        }
        #expect(hours == [[2, 3, 2, 3, 2, 3], [0, 0.5, thirdHourKwh, 0.5, 1, 0.5]])
        #expect(try String(decoding: month.storedBytes(), as: UTF8.self) == stored)
    }
}
