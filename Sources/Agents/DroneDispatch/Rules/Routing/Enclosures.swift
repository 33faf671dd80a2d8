/// The places at which walls touch each other or the city's bounds, or nearly do.
struct WallContacts {
    /// A path from the start of one wall to the start of another, along both, that no route can cross.
    struct Link {
        var walls: (Int, Int)
        /// The path leaves the first wall at `exit` and reaches the second at `entry`.
        var exit: Vector
        var entry: Vector
    }

    /// Neighbours and links of one wall, at most, so that a heap of areas costs linear time. A missing link only makes a refusal slower.
    private static let neighboursMax = 1_024
    private static let linksMax = 32
    /// Links that the walls of a very detailed city share out, at 4 each or more.
    private static let linksBudget = 1_000_000

    /// The walls, followed by the four edges of the bounds.
    let walls: [Capsule]
    private(set) var links: [Link] = []
    /// For the start of each wall, the angles at which a narrow but open gap lies.
    private(set) var narrows: [[Double]]

    init(_ rings: [[Capsule]], walls grid: CapsuleGrid, within box: Box) {
        // The edges lie a little outside, so that a place on the bounds is inside them.
        let edges = Capsule.ring(box.widened(by: Obstacles.padM).corners, radius: Obstacles.padM)
        walls = grid.capsules + edges
        narrows = Array(repeating: [], count: walls.count)
        var lastSeenBy = [Int](repeating: -1, count: walls.count)
        var first = 0
        for ring in rings + [edges] {
            for index in first..<first + ring.count {
                let previous = index == first ? first + ring.count - 1 : index - 1
                let limit = links.count + max(4, min(Self.linksMax, Self.linksBudget / walls.count))
                for other in [previous] + (grid.capsules.count..<walls.count) where lastSeenBy[other] != index {
                    lastSeenBy[other] = index
                    examine(index, after: previous, against: other)
                }
                var (probe, seen) = (walls[index], 0)
                probe.radius += 2 * Obstacles.slackM
                _ = grid.first(near: probe) { other in
                    if lastSeenBy[other] != index { examine(index, after: previous, against: other) }
                    lastSeenBy[other] = index
                    seen += 1
                    return links.count >= limit || seen >= Self.neighboursMax
                }
            }
            first += ring.count
        }
    }

    /// Two borders close a gap where they cross, or where a corner of one is locally nearest to the other.
    private mutating func examine(_ index: Int, after previous: Int, against other: Int) {
        guard index != other else { return }
        let wall = walls[index]
        if index < other, let crossing = wall.crossing(walls[other]) {
            return links.append(Link(walls: (index, other), exit: crossing, entry: crossing))
        }
        let nearest = walls[other].nearest(to: wall.a)
        let across = nearest - wall.a
        guard across.dot(wall.b - wall.a) <= 1e-6, across.dot(walls[previous].a - wall.a) <= 1e-6 else { return }
        let gap = across.length - wall.radius - walls[other].radius
        if gap < 2 * Obstacles.padM {
            links.append(Link(walls: (index, other), exit: wall.a, entry: nearest))
        } else if gap < 2 * Obstacles.slackM {
            narrows[index].append(across.angle)
        }
    }
}

/// Tells without a search that walls separate two places.
///
/// They do if the straight line between the places crosses some closed chain of links an odd number of times. Each chain of a cycle basis
/// has a 64-bit tag, and each link carries the XOR of the tags of its chains. The tags along a line then cancel unless it crosses a chain oddly.
struct Enclosures: Sendable {
    private let segments: CapsuleGrid
    private let tags: [UInt64]

    init(_ contacts: WallContacts) {
        var (segments, tags) = ([Capsule](), [UInt64]())
        for (link, tag) in zip(contacts.links, Self.tags(of: contacts)) where tag != 0 {
            let path = [contacts.walls[link.walls.0].a, link.exit, link.entry, contacts.walls[link.walls.1].a]
            for (a, b) in zip(path, path.dropFirst()) where a != b {
                segments.append(Capsule(a: a, b: b))
                tags.append(tag)
            }
        }
        self.segments = CapsuleGrid(segments)
        self.tags = tags
    }

    /// Both places must lie within the bounds and outside all walls.
    func separates(_ from: Vector, from to: Vector) -> Bool {
        let line = Capsule(a: from, b: to)
        let crossed = segments.all(near: line) { line.crossing(segments.capsules[$0]) != nil }
        return crossed.reduce(0) { $0 ^ tags[$1] } != 0
    }

    /// Each link outside a spanning forest closes one chain. A link of the forest lies on the chains with exactly one end below it.
    private static func tags(of contacts: WallContacts) -> [UInt64] {
        var linksOf = [[Int]](repeating: [], count: contacts.walls.count)
        for (index, link) in contacts.links.enumerated() {
            linksOf[link.walls.0].append(index)
            linksOf[link.walls.1].append(index)
        }
        var tags = contacts.links.indices.map(scrambled)
        var isReached = [Bool](repeating: false, count: linksOf.count)
        var forest: [(wall: Int, link: Int)] = []
        for root in linksOf.indices where !isReached[root] {
            isReached[root] = true
            var stack = [root]
            while let wall = stack.popLast() {
                for link in linksOf[wall] {
                    let (first, second) = contacts.links[link].walls
                    let other = first == wall ? second : first
                    guard !isReached[other] else { continue }
                    isReached[other] = true
                    forest.append((other, link))
                    stack.append(other)
                }
            }
        }
        // A chain that enters a wall also leaves it, so the tags at each wall cancel.
        for (wall, link) in forest.reversed() {
            tags[link] = linksOf[wall].reduce(tags[link]) { $0 ^ tags[$1] }
        }
        return tags
    }

    /// Bits that look random, and are the same in every process.
    private static func scrambled(_ number: Int) -> UInt64 {
        (0..<3).reduce(UInt64(number + 1)) { bits, _ in (bits ^ (bits >> 29)) &* 0x9E37_79B9_7F4A_7C15 }
    }
}
