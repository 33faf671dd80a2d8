import DroneDispatchRules
import Glibc
import Testing

struct NoFlyAreaTests {
    private typealias Map = SquareCity
    private let square = Map.area(Map.box(-400...400, -400...400))
    private let west = Map.at(-1_500, 0)
    private let middle = Map.at(0, 0)
    private let east = Map.at(1_500, 0)

    /// Hours after Monday, 3 June 2024, 00:00 UTC.
    private func hour(_ hours: Double) -> Int64 { 1_717_372_800_000 + Int64((hours * 3_600_000).rounded()) }

    private func limited(_ area: NoFlyArea, _ periods: Validity.Period...) -> NoFlyArea {
        var area = area
        area.validity = Validity(periods: periods)
        return area
    }

    @Test func aWeeklyWindowRunsPastMidnightInItsOwnTime() {
        let night = Validity.DailyWindow(
            weekdays: [7], startSecond: 22 * 3_600, endSecond: 6 * 3_600, utcOffsetSeconds: 7_200)
        let validity = Validity(periods: [.init(endMs: hour(166), schedule: [night])])
        #expect(validity.isActive(atMs: hour(3.9)) && !validity.isActive(atMs: hour(4)))
        #expect(validity.nextInactive(fromMs: hour(-2)) == hour(4))
        #expect(validity.nextActive(fromMs: hour(4)) == hour(164))
        #expect(validity.nextInactive(fromMs: hour(164)) == hour(166))
        #expect(validity.nextActive(fromMs: hour(166)) == nil)
    }

    @Test func aScheduleWithoutAUsefulBreakEndsWithItsPeriod() {
        let allDay = [Validity.DailyWindow(startSecond: 0, endSecond: 86_340)]
        #expect(!limited(square, .init(schedule: allDay)).isTemporary(atMs: hour(1)))
        #expect(!limited(square, .init(endMs: .max)).isTemporary(atMs: hour(1)))
        let distant = limited(square, .init(endMs: hour(10_000)))
        #expect(!distant.isTemporary(atMs: hour(1)) && distant.isTemporary(atMs: hour(2_000)))
        let validity = Validity(periods: [.init(endMs: hour(10_000), schedule: allDay)])
        #expect(validity.nextInactive(fromMs: hour(1), leadMs: 300_000) == hour(10_000))
    }

    @Test func anAreaIsInForceFromTheLeadTimeUntilItsEnd() {
        let before = Map.city([limited(square, .init(startMs: hour(8), endMs: hour(20)))], atMs: hour(7))
        #expect(before.airspace.isClear(west, east) && before.nextChangeMs == hour(8) - 300_000)
        #expect(before.at(hour(7.5)) == before)
        let during = before.at(hour(8) - 300_000)
        #expect(during != before && !during.airspace.isClear(west, east) && during.nextChangeMs == hour(20))
        let blockage = during.blockage(from: west, to: middle)
        #expect(blockage?.reason == "area_closed" && blockage?.untilMs == hour(20) && blockage?.area?.name == "Prison")
        let after = during.at(hour(20))
        #expect(after.blockage(at: middle) == nil && after.nextChangeMs == nil)
        #expect(after.at(hour(9)) == during)
    }

    @Test func aPermanentCauseComesBeforeATemporaryOne() {
        let wall = Map.area(Map.box(900...1_000, -3_100...3_100))
        var (closedWall, closedWest) = (wall, Map.circle(-1_500, 0, 100))
        (closedWall.isClosure, closedWest.isClosure) = (true, true)
        func reason(_ areas: [NoFlyArea], to: GeoPoint) -> String? {
            Map.city(areas, atMs: hour(0)).blockage(from: west, to: to)?.reason
        }
        #expect(reason([closedWall], to: east) == "area_closed")
        #expect(reason([closedWest], to: east) == "area_closed")
        #expect(reason([closedWest, wall], to: east) == "no_way")
        #expect(reason([closedWest, square], to: middle) == "no_fly")
        #expect(reason([closedWest], to: Map.at(4_000, 0)) == "outside_city")
        #expect(reason([closedWall, square], to: Map.at(700, 0)) == nil)
    }

    @Test func theAltitudeBandDecidesWhatAnAreaBlocks() {
        func blocks(_ band: AltitudeBand, groundM: Double? = nil) -> [Bool] {
            var area = square
            area.band = band
            let airspace = Map.city([area], rules: AirspaceRules(highestGroundM: groundM)).airspace
            return [airspace.route(from: west, to: east) != [east], airspace.route(from: west, to: middle) == nil]
        }
        #expect(blocks(AltitudeBand(lower: .init(metres: 120))) == [false, false])
        #expect(blocks(AltitudeBand(lower: .init(metres: 65))) == [true, true])
        #expect(blocks(AltitudeBand(upper: .init(metres: 55))) == [true, true])
        #expect(blocks(AltitudeBand(upper: .init(metres: 30))) == [false, true])
        #expect(blocks(AltitudeBand(upper: .init(metres: 30, reference: .seaLevel))) == [true, true])
        let high = AltitudeBand(lower: .init(metres: 900, reference: .seaLevel))
        #expect(blocks(high) == [true, true] && blocks(high, groundM: 850) == [true, true])
        #expect(blocks(high, groundM: 300) == [false, false])
    }

    @Test func clippingKeepsTheAreaWithinTheBounds() throws {
        let hook = Map.area(
            Map.ring([
                (-9_000, -900), (900, -900), (900, -800), (-8_000, -800), (-8_000, 800), (900, 800), (900, 900),
                (-9_000, 900),
            ]))
        let clipped = try #require(hook.clipped(to: Map.bounds))
        #expect(clipped.problem == nil && clipped.bounds?.contains(Map.at(-4_100, 0)) == false)
        for north in stride(from: -975.0, to: 1_000, by: 50) {
            #expect(clipped.contains(Map.at(-2_900, north)) == hook.contains(Map.at(-2_900, north)))
        }
        #expect(Map.circle(9_000, 0, 4_000).clipped(to: Map.bounds) == nil)
        #expect(Map.circle(9_000, 0, 7_000).clipped(to: Map.bounds) != nil)
    }

    @Test func anUnusableCityNamesTheCauseAndTheArea() {
        var upsideDown = square
        upsideDown.band = AltitudeBand(lower: .init(metres: 50), upper: .init(metres: 20))
        let bowTie = Map.ring([(-100, -100), (100, 100), (100, -100), (-100, 100)])
        let projected = GeoPolygon([(4.9e6, 3.9e5), (5e6, 3.9e5), (5e6, 4e5)].map(GeoPoint.init))
        let cases = [
            (Map.area(bowTie), "its border crosses itself near 45.07, 7.68"),
            (Map.area(projected), "is not a latitude and longitude"),
            (Map.area(Map.box(0...9, 0...9), holes: [Map.box(50...60, 0...9)]), "lies outside its border"),
            (Map.circle(0, 0, -5), "its radius is -5.0 m"),
            (Map.circle(0, 0, 2_900), "every charge point lies in the no-fly area"),
            (upsideDown, "above its upper limit"),
            (limited(square, .init(startMs: hour(2), endMs: hour(1))), "does not end after it starts"),
            (limited(square, .init(schedule: [.init(weekdays: [8], startSecond: 0, endSecond: 1)])), "its schedule"),
        ]
        for (area, cause) in cases {
            let problem = Map.city([area], atMs: hour(0)).problem ?? ""
            #expect(problem.contains(cause) && problem.contains(area.name), "\(problem)")
        }
    }

    @Test func aNationalFileIsNotRefusedForItsHarmlessParts() {
        let farBowTie = Map.area(Map.ring([(9_000, 0), (9_100, 100), (9_100, 0), (9_000, 100)]))
        let city = Map.city([square, square, farBowTie, Map.circle(2_000, 2_000, 100)])
        #expect(city.problem == nil && city.warnings.count == 1 && city.warnings[0].contains("charge point north"))
        #expect(city.nearestChargePoint(to: Map.at(1_800, 1_800))?.chargePoint.id == "south")
        let night = Map.city([limited(Map.circle(0, 0, 2_900), .init(endMs: hour(6)))], atMs: hour(0))
        #expect(night.problem == nil && night.coverageProblem != nil && night.nearestChargePoint(to: west) == nil)
        #expect(night.at(hour(6)).coverageProblem == nil)
    }

    @Test func tooManyAreasAreRefusedAndCloseTheCity() {
        let city = Map.city(Array(repeating: square, count: City.areasMax + 1))
        #expect(city.problem?.hasPrefix("5001 no-fly areas lie within the bounds, at most 5000") == true)
        #expect(city.airspace.route(from: west, to: Map.at(-1_400, 0)) == nil)
    }

    @Test func aCrossingIsFoundInALongBorder() {
        var corners = (0..<4_000).map { (index: Int) -> (Double, Double) in
            let angle = Double(index) / 2_000 * Double.pi
            return (1_000 * cos(angle), 1_000 * sin(angle))
        }
        #expect(Map.area(Map.ring(corners)).problem == nil)
        corners.swapAt(1_500, 1_510)
        #expect(Map.area(Map.ring(corners)).problem?.contains("crosses itself") == true)
    }
}
