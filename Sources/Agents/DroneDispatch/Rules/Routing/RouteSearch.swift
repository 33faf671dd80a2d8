/// An A* search for the shortest route between two places outside all walls.
///
/// A shortest route consists of legs that are tangent to the obstacles at both ends. The search never builds the graph of all such legs.
/// It ignores an obstacle until it blocks a leg, and it tests a leg only when that is the most promising one. A route that is shortest
/// among some obstacles and touches none of the others is shortest among all.
struct RouteSearch {
    /// A place to which the shortest way is known.
    private struct Visit {
        var point: Vector
        var metres: Double
        var parent: Int
        /// The route may leave in the directions counterclockwise from `right` to `left`. Both are zero at the start, which allows all.
        var right = Vector(x: 0, y: 0)
        var left = Vector(x: 0, y: 0)
        /// Known obstacles block every longer leg in those directions.
        var horizonM = Double.infinity

        func allows(_ leg: Vector, tolerance: Double) -> Bool {
            right.cross(leg) >= -tolerance && leg.cross(left) >= -tolerance
        }
    }

    /// A leg that has not been tested against the walls.
    private struct Candidate {
        /// A lower bound of the whole route's length.
        var metres: Double
        var visit: Int32
        /// Twice the bend's index, plus 1 if the route passes with the wall on its right; or ``RouteSearch/goalState``.
        var state: Int32
    }

    private static let goalState: Int32 = -1
    /// Shorter legs are skipped. A drone that has reached a bend would otherwise be sent there again.
    private static let legMinM = 0.05
    /// An end may lie between a wall and the polygon around it, where no leg is quite tangent.
    private static let endToleranceM = 4 * Obstacles.slackM
    /// From this many known obstacles on, finding a visit's horizon costs less than the legs that it saves.
    private static let crowdMin = 128
    /// The search gives up after this many candidates, which bounds its time and memory.
    private static let candidatesMax = 5_000_000

    private let map: Obstacles
    private let goal: Vector
    private var visits: [Visit] = []
    private var isVisited: [Bool]
    private var known: [Int] = []
    private var isKnown: [Bool]
    /// A binary min-heap.
    private var candidates: [Candidate] = []
    private var pushed = 0

    /// The bends between the two ends; nil if no route exists, or if the search gives up.
    static func bends(from start: Vector, to goal: Vector, around map: Obstacles) -> [Vector]? {
        var search = RouteSearch(map, goal: goal)
        search.expand(Visit(point: start, metres: 0, parent: 0))
        // A drone that has drifted towards a wall steps aside, rather than back to the bend that it has just passed.
        if let aside = map.sidestep(from: start) {
            search.expand(Visit(point: aside, metres: (aside - start).length, parent: 0))
        }
        return search.run()
    }

    private init(_ map: Obstacles, goal: Vector) {
        self.map = map
        self.goal = goal
        isVisited = Array(repeating: false, count: 2 * map.bends.count)
        isKnown = Array(repeating: false, count: map.obstacles.count)
    }

    private mutating func run() -> [Vector]? {
        while pushed < Self.candidatesMax, let candidate = pop() {
            let (index, state) = (Int(candidate.visit), Int(candidate.state))
            let from = visits[index]
            if candidate.state == Self.goalState {
                guard let blocker = map.blocker(from: from.point, to: goal) else { return path(to: index) }
                discover(blocker)
                continue
            }
            guard !isVisited[state] else { continue }
            let bend = map.bends[state / 2]
            if let cover = bend.coveredBy {
                (isVisited[state], isVisited[state ^ 1]) = (true, true)
                discover(cover)
                continue
            }
            if let blocker = map.blocker(from: from.point, to: bend.point) {
                discover(blocker)
                continue
            }
            isVisited[state] = true
            let sign = state % 2 == 0 ? 1.0 : -1.0
            expand(
                Visit(
                    point: bend.point, metres: from.metres + (bend.point - from.point).length, parent: index,
                    right: bend.before * sign, left: bend.after * sign))
        }
        return nil
    }

    private func path(to last: Int) -> [Vector] {
        sequence(first: last) { visits[$0].parent }.prefix { $0 > 0 }.map { visits[$0].point }.reversed()
    }

    private mutating func expand(_ visit: Visit) {
        var visit = visit
        if known.count >= Self.crowdMin,
            let horizon = map.horizon(from: visit.point, right: visit.right, left: visit.left)
        {
            for obstacle in horizon.obstacles { discover(obstacle) }
            visit.horizonM = horizon.metres
        }
        let index = visits.count
        visits.append(visit)
        if visit.allows(goal - visit.point, tolerance: Self.endToleranceM) {
            let metres = visit.metres + (goal - visit.point).length
            push(Candidate(metres: metres, visit: Int32(index), state: Self.goalState))
        }
        for place in known.indices { addLegs(from: index, to: known[place]) }
    }

    private mutating func discover(_ obstacle: Int) {
        guard !isKnown[obstacle] else { return }
        isKnown[obstacle] = true
        known.append(obstacle)
        for index in visits.indices { addLegs(from: index, to: obstacle) }
    }

    @inline(__always)
    private mutating func addLegs(from index: Int, to obstacle: Int) {
        let (visit, disc) = (visits[index], map.obstacles[obstacle].disc)
        let (towards, reach) = (disc.a - visit.point, visit.horizonM + disc.radius)
        guard towards.dot(towards) <= reach * reach, visit.allows(towards, tolerance: disc.radius + Self.legMinM) else {
            return
        }
        let tolerance = visit.left == visit.right ? Self.endToleranceM : Self.legMinM
        for place in map.obstacles[obstacle].bends {
            let bend = map.bends[place]
            let leg = bend.point - visit.point
            let (before, after) = (bend.before.cross(leg), leg.cross(bend.after))
            let (wallOnLeft, wallOnRight) = (min(before, after) >= -tolerance, max(before, after) <= tolerance)
            guard wallOnLeft || wallOnRight, visit.allows(leg, tolerance: Self.legMinM), leg.length >= Self.legMinM
            else { continue }
            if let cover = bend.coveredBy, isKnown[cover] { continue }
            let metres = visit.metres + leg.length + (goal - bend.point).length
            if wallOnLeft, !isVisited[2 * place] {
                push(Candidate(metres: metres, visit: Int32(index), state: Int32(2 * place)))
            }
            if wallOnRight, !isVisited[2 * place + 1] {
                push(Candidate(metres: metres, visit: Int32(index), state: Int32(2 * place + 1)))
            }
        }
    }

    private mutating func push(_ candidate: Candidate) {
        var place = candidates.count
        candidates.append(candidate)
        pushed += 1
        while place > 0, candidates[(place - 1) / 2].metres > candidate.metres {
            candidates[place] = candidates[(place - 1) / 2]
            place = (place - 1) / 2
        }
        candidates[place] = candidate
    }

    private mutating func pop() -> Candidate? {
        guard let last = candidates.popLast() else { return nil }
        guard let first = candidates.first else { return last }
        var place = 0
        while case var child = 2 * place + 1, child < candidates.count {
            if child + 1 < candidates.count, candidates[child + 1].metres < candidates[child].metres { child += 1 }
            guard candidates[child].metres < last.metres else { break }
            candidates[place] = candidates[child]
            place = child
        }
        candidates[place] = last
        return first
    }
}
