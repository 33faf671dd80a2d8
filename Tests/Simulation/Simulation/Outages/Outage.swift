import Wire

/// Stopped nodes and cut links, and which data they leave usable. It repeats no rule of the nodes.
struct Outage {
    let stopped: [Int]
    let cuts: [(Int, Int)]
    /// By node: the bits of the running nodes that it reaches, its own included.
    private var neighbours: [Int]
    /// By node: the bits of the nodes that it reaches through others too.
    private var components: [Int] = []
    /// The sets of nodes that all reach each other, as bits.
    private var cliques: [Int] = []

    init(nodes count: Int, _ dice: inout Dice) {
        var order = Array(0..<count)
        for index in order.indices { order.swapAt(index, dice.pick(index...count - 1)) }
        let pairs = order.indices.flatMap { a in order[(a + 1)...].map { (order[a], $0) } }
        let kind = dice.pick(0...3)
        stopped = order.suffix(kind == 0 ? dice.pick(2...count / 2) : dice.pick(0...1))
        switch kind {
        case 0: cuts = []
        case 1: cuts = Array(pairs.prefix(count - 1).dropFirst(dice.pick(1...2)))
        default:
            let chance: Double = dice.pick(0.05...0.4)
            cuts = pairs.filter { _ in dice.chance(chance) }
        }
        neighbours = Array(repeating: 1 << count - 1, count: count)
        for (a, b) in cuts + stopped.flatMap({ node in order.map { (node, $0) } }) {
            neighbours[a] &= ~(1 << b)
            neighbours[b] &= ~(1 << a)
        }
        components = neighbours.map { [neighbours] direct in
            var reached = direct
            for _ in order { for node in order where reached & 1 << node != 0 { reached |= neighbours[node] } }
            return reached
        }
        cliques = (1..<1 << count).filter { [neighbours] bits in
            order.allSatisfy { bits & 1 << $0 == 0 || neighbours[$0] & bits == bits }
        }
    }

    /// Whether a majority of each of these sets of replicas all reach each other.
    func spares(_ replicaSets: [[NodeID]]) -> Bool {
        cliques.contains { bits in replicaSets.allSatisfy { Self.isMajority(bits, of: $0) } }
    }

    /// Whether one node reaches a majority of each of these sets, and all of `nodes` that run.
    func hasMediator(of replicaSets: [[NodeID]], and nodes: [NodeID]) -> Bool {
        neighbours.contains { bits in
            replicaSets.allSatisfy { Self.isMajority(bits, of: $0) }
                && nodes.allSatisfy { stopped.contains($0.index) || bits & 1 << $0.index != 0 }
        }
    }

    private static func isMajority(_ bits: Int, of set: [NodeID]) -> Bool {
        2 * set.count { bits & 1 << $0.index != 0 } > set.count
    }

    /// Whether gossip, which any node passes on, gets from one node to another.
    func connects(_ a: Int, _ b: Int) -> Bool {
        components[a] & 1 << b != 0
    }
}
