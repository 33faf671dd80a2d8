import Foundation
import JSON
import Testing
import Wire

@testable import EnergyGuard
@testable import EnergyGuardRules

/// Waste in ``LiveFloor/office(days:everyMinutes:zone:weekend:_:)``, whose base load is 1 kW.
struct WasteTests {
    private func findings(days: Int, holidays: Range<Int64> = 0..<0, _ change: (_ day: Double, _ kw: Double) -> Double)
        -> [Waste]
    {
        let quarters = LiveFloor.office(days: 0..<days, everyMinutes: 60, change).map {
            QuarterEnergy(startMs: $0.timestampMs, kwh: ($0.kw ?? 0) / 4, start: .measured, end: .measured)
        }
        let calendar = HolidayCalendar(holidays.map { .init(day: LiveFloor.monday / CivilTime.dayMs + $0, name: "") })
        return BaseLoadWatch.findings(in: quarters, calendar: calendar, zone: .utc)
    }

    private func day(_ waste: Waste) -> Int { Int((waste.range.lowerBound - LiveFloor.monday) / CivilTime.dayMs) }

    @Test(arguments: 1...6) func `each raised night is found with its energy, from a plug to a plant`(seed: UInt64) {
        var random = SplitMix64(seed: seed)
        let (scale, excess) = (pow(10, Double(seed) - 3), Double.random(in: 0.6...4, using: &random))
        let evenings = [15, 20, 25, 30].map { $0 + Int.random(in: 0...2, using: &random) }
        let found = findings(days: 35) { day, kw in
            scale * (evenings.contains { (0.8..<1.28).contains(day - Double($0)) } ? kw + excess : kw)
        }
        #expect(found.map(day) == evenings)
        #expect(found.allSatisfy { abs($0.kwh / (11 * excess * scale) - 1) < 0.15 })
    }

    @Test func `two weeks of waste are one finding, and do not hide the next night`() {
        let found = findings(days: 38) { (20..<34).contains($0) || (35..<35.25).contains($0) ? $1 + 2 : $1 }
        #expect(found.map(day) == [20, 35] && abs(found[0].kwh / (14 * 48) - 1) < 0.1)
    }

    @Test func `a Saturday at the working load is found`() {
        let found = findings(days: 28) { (26.33..<26.75).contains($0) ? $1 + 5 : $1 }
        #expect(found.map(\.kind) == [.weekend] && abs(found[0].kwh - 50) < 2)
    }

    @Test func `a weekly job, a short peak, an outage and the return from holidays are no waste`() {
        #expect(findings(days: 35) { Int($0) % 7 == 2 ? $1 + 2 : $1 } == [])
        #expect(findings(days: 24) { $0 == 20.125 ? 9 : $1 } == [])
        #expect(findings(days: 24) { Int($0) == 20 ? 0 : $1 } == [])
        #expect(findings(days: 35, holidays: 20..<30) { (20..<30).contains($0) ? 0.6 : $1 } == [])
    }

    @Test func `a new weekly job is reported three times`() {
        #expect(findings(days: 56) { $0 > 21 && Int($0) % 7 == 2 ? $1 + 2 : $1 }.map(day) == [23, 30, 37])
    }

    @Test func `a creeping base load is a drift, and a step or a decline is none`() {
        #expect(findings(days: 126) { $1 + max(0, $0 - 28) / 7 * 0.02 }.map(\.kind) == [.drift])
        #expect(findings(days: 112) { $0 >= 50 ? $1 + 1 : $1 }.map(\.kind) == [.night])
        #expect(findings(days: 91) { $1 - $0 / 7 * 0.02 } == [])
    }

    @Test func `the alert begins at five, ends with all its energy, and a further rise is another one`() throws {
        var floor = LiveFloor()
        let readings = LiveFloor.office(days: 0..<19, everyMinutes: 60) {
            $1 + ((15..<15.25).contains($0) || (16..<16.25).contains($0) ? 1 : (17..<17.25).contains($0) ? 4 : 0)
        }
        for first in stride(from: 0, to: readings.count, by: 7) { floor.evaluate(readings[first...].prefix(7)) }
        let alerts = floor.alerts.filter { $0.type == "waste" }
        #expect(alerts.map(\.cause) == [.began, .resolved, .began, .resolved])
        #expect(alerts.first?.timestampMs == LiveFloor.monday + (15 * 24 + 5) * 3_600_000)
        #expect(alerts.map { $0.unpricedWaste?.kwh.rounded() } == [5, 12, 20, 24])
    }

    @Test func `the cost has bands, market prices and taxes, and is unknown without a price`() throws {
        var waste = Waste(.night, kw: 15, usualKw: 5)
        waste.add(kw: 10, hours: 0..<2, zone: .utc)
        var tariff = Tariff(currency: "EUR", price: 0.3)
        tariff.bands = [.init(name: "Night", price: 0.1, toMinute: 60)]
        tariff.taxes = [
            .init(name: "Levy", rate: 0.05, isPercent: false), .init(name: "VAT", rate: 20, isPercent: true),
        ]
        (tariff.isDynamic, tariff.standingPerDay) = (true, 9)
        var tariffs = try #require(TariffSchedule([tariff], zone: .utc))
        #expect(tariffs.cost(of: waste, zone: .utc) == nil)
        for quarter in Int64(0)..<8 { tariffs.marketPrices[quarter * 900_000] = 0.25 }
        var alert = AlertDocument(Alert(piano: 1, type: .waste, finding: waste.finding, timestampMs: LiveFloor.monday))
        var document = WasteDocument(waste, floor: 1, zone: .utc)
        (document.cost, document.currency) = (tariffs.cost(of: waste, zone: .utc), "EUR")
        alert.waste = document
        let stored = try JSONDocument.decode(AlertDocument.self, from: alert.encoded())
        #expect(AlertMessage(stored, floorName: nil, zone: .utc).body.contains("20 kWh, which cost 12.00 EUR"))
    }

    @Test func `the alert's state is stored where earlier releases do not look`() throws {
        var state = FloorState()
        state[.waste] = AlertCondition()
        let bytes = try JSONDocument.encode(state)
        let stored = try #require(try JSONSerialization.jsonObject(with: Data(bytes)) as? [String: Any])
        #expect((stored["conditions"] as? [String: Any])?.isEmpty == true && stored["addedConditions"] == nil)
        #expect(try JSONDocument.decode(FloorState.self, from: bytes).alertTypes == [.waste])
    }

    @Test func `a watch of version 1 continues its episode`() throws {
        // It was stored at 06:00 on day 15, with 2 kW left on since midnight.
        let path = URL(filePath: #filePath).appending(path: "../../../Process/Released/energy-base-load-1.json")
        var watch = try JSONDocument.decode(BaseLoadWatch.self, from: Array(Data(contentsOf: path.standardized)))
        watch.learn(1, atMs: LiveFloor.monday + 367 * 3_600_000, isHoliday: false, zone: .utc)
        #expect(watch.waste?.kwh == 14)
    }
}
