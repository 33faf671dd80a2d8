import DroneDispatchRules
import Glibc
import Testing

struct RouteCaseTests {
    private typealias Map = SquareCity
    private let square = Map.area(Map.box(-400...400, -400...400))

    private func clearance(_ from: GeoPoint, _ to: GeoPoint, _ areas: [NoFlyArea], marginM: Double = 30) -> Double? {
        Map.city(areas, rules: AirspaceRules(marginM: marginM)).airspace.route(from: from, to: to).flatMap { route in
            zip([from] + route, route).map(RouteOracle(areas).clearance).min()
        }
    }

    @Test(arguments: [1.0, 30, 200]) func aRouteAlongABorderKeepsTheMargin(marginM: Double) throws {
        let kept = try #require(clearance(Map.at(-1_500, 400.5), Map.at(1_500, 400.5), [square], marginM: marginM))
        #expect(kept >= marginM && kept < marginM + 1)
    }

    @Test func aCircleThatIsLargerThanTheCityKeepsItsBorder() throws {
        let airport = Map.circle(0, 50_000, 50_000)
        let kept = try #require(clearance(Map.at(-2_900, 20), Map.at(2_900, 20), [airport]))
        #expect(kept >= 30 && kept < 37)
    }

    @Test func aHoleIsOpenButCutOff() throws {
        let airspace = Map.city([
            Map.area(Map.box(-1_000...1_000, -1_000...1_000), holes: [Map.box(-600...600, -600...600)])
        ]).airspace
        #expect(airspace.isForbidden(Map.at(800, 0)))
        #expect(abs(try #require(airspace.distance(from: Map.at(-300, 0), to: Map.at(300, 0))) - 600) < 0.1)
        #expect(airspace.route(from: Map.at(0, 0), to: Map.at(2_000, 0)) == nil)
        #expect(airspace.route(from: Map.at(2_000, 0), to: Map.at(595, 0)) == nil)
    }

    /// Two circles and the bounds divide the city, except for the gap between the circles.
    @Test(arguments: [59.0, 64]) func aGapIsUsedIfItHoldsBothMargins(gapM: Double) {
        let wall = [
            Map.circle(0, 500 + gapM / 2, 500), Map.circle(0, -500 - gapM / 2, 500),
            Map.area(Map.box(-5...5, 900...3_000)), Map.area(Map.box(-5...5, -3_000...(-900))),
        ]
        let kept = clearance(Map.at(-2_000, 1_700), Map.at(1_500, 900), wall)
        #expect(gapM < 60 ? kept == nil : kept ?? 0 >= 30)
    }

    @Test func anEndWithinTheMarginIsJoinedByAShortLeg() throws {
        let (from, to) = (Map.at(-350, 400.5), Map.at(350, 400.5))
        let route = try #require(Map.city([square]).airspace.route(from: from, to: to))
        try #require(route.count == 3)
        #expect(route[0].distance(to: Map.at(-350, 432)) < 2 && route[1].distance(to: Map.at(350, 432)) < 2)
    }

    @Test func aDroneThatDriftsTowardsACircleDoesNotTurnBack() throws {
        let (airspace, to) = (Map.city([Map.circle(0, 0, 450)]).airspace, Map.at(0, -2_000))
        for angle in stride(from: 0, to: 0.5, by: 0.02) {
            let at = Map.at(480.2 * cos(angle), 480.2 * sin(angle))
            let route = try #require(airspace.route(from: at, to: to))
            #expect(route.allSatisfy { $0.distance(to: to) < at.distance(to: to) + 4 }, "\(angle)")
        }
    }

    @Test func anEndDeepInAnAlleyHasNoRoute() {
        let city = Map.city([square, Map.area(Map.box(440...800, -400...400))])
        #expect(city.blockage(from: Map.at(420, 0), to: Map.at(0, 2_000))?.reason == "no_way")
        #expect(city.blockage(from: Map.at(0, 2_000), to: Map.at(420, 0))?.reason == "no_way")
        #expect(city.blockage(from: Map.at(0, 2_000), to: Map.at(420, 390)) == nil)
    }

    @Test func theWayOutAvoidsNeighbouringAreasAndTheBounds() throws {
        let overlapping = Map.city([square, Map.area(Map.box(390...2_000, -400...400))]).airspace
        #expect(try #require(overlapping.exit(from: Map.at(380, 200))).distance(to: Map.at(380, 432)) < 3)
        #expect(overlapping.exit(from: Map.at(0, 410)) == nil)
        let atTheEdge = Map.city([Map.area(Map.box(2_500...3_000, -2_000...2_000))]).airspace
        #expect(try #require(atTheEdge.exit(from: Map.at(2_950, 0))).distance(to: Map.at(2_468, 0)) < 3)
    }

    @Test func aThinJaggedBorderIsSimplifiedOutwards() throws {
        let side = (0...400).map { (index: Int) -> (Double, Double) in
            let (along, tooth) = (Double(index), Double(index % 2))
            let north: Double = 300 * sin(along / 128)
            return (along * 5 - 1_000, north + tooth)
        }
        let line = Map.area(Map.ring(side + side.reversed().map { ($0.0, $0.1 + 0.5) }))
        let kept = try #require(clearance(Map.at(-1_500, 100), Map.at(1_500, 100), [line]))
        #expect(kept >= 30 && kept < 37)
    }

    @Test func distancesToAreasAreThoseOfTheOriginalShapes() throws {
        let airspace = Map.city([square, Map.circle(1_200, 0, 450)]).airspace
        let nearest = try #require(airspace.nearestArea(to: Map.at(700, 0), withinM: 500))
        #expect(nearest.area.name == "Heliport" && abs(nearest.distanceM - 50) < 0.1)
        #expect(airspace.nearestArea(to: Map.at(700, 0), withinM: 40) == nil)
        #expect(abs(airspace.depthM(of: Map.at(300, 0), in: square) - 100) < 0.1)
    }
}
