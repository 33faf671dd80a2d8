import Tables
import Testing

@testable import EnergyGuard

struct PriceFileTests {
    private func read(_ header: String, _ rows: [String]) throws -> PriceFile {
        let text = "Start,\(header)\n" + rows.map { "2026-10-25 \($0)\n" }.joined()
        return try PriceFile(
            ByteSource(Array(text.utf8)), column: nil, unit: nil,
            options: MeterFiles.options(["time-zone": "Europe/Berlin"]))
    }

    @Test func `the hour that comes twice has two prices`() throws {
        let file = try read("Price (EUR/MWh)", ["01:00,80", "02:00,-5", "02:00,60", "03:00,90"])
        let hourly = [0.08, -0.005, 0.06, 0.09]
        #expect(file.prices == hourly.flatMap { [$0, $0, $0, $0] })
        #expect(file.startMs == EnergyTime.milliseconds("2026-10-24T23:00:00Z"))
    }

    @Test(arguments: ["¢", "eurocent", "cts", "Rappen", "gr"])
    func `hundredths are not taken for the currency`(unit: String) throws {
        #expect(try read("Price \(unit)/kWh", ["08:00,12", "09:00,14"]).prices.first == 0.12)
    }

    @Test func `high prices for a kWh get a warning`() throws {
        #expect(try read("Price bani/kWh", ["08:00,52", "09:00,64"]).understood.joined().contains("unit=cent"))
    }

    @Test(arguments: [
        ("08:00,0.1 09:00,0.2 11:00,0.1", "gap from 2026-10-25T10:00"), ("08:00,0.1 08:15,0.2 08:45,0.1", "gap from"),
        ("08:00,0.1 09:00,0.2 09:00,0.3", "the same time"), ("08:00,80 09:00,90", "unit=mwh"),
    ])
    func `a gap, a repetition and a doubtful unit are refused`(_ rows: String, _ cause: String) {
        let refusal = #expect(throws: MeterFileRefusal.self) {
            try read("price", rows.split(separator: " ").map(String.init))
        }
        #expect(refusal?.reason.contains(cause) == true)
    }
}
