import Wire

/// Stopped nodes and cut links, and which data they leave usable. It repeats no rule of the nodes.
struct Outage {
    let stopped: [Int]
    let cuts: [(Int, Int)]
    /// By node: the bits of the running nodes that it reaches, its own included.
    private var neighbours: [Int]
    /// The sets of nodes that all reach each other, as bits.
    private var cliques: [Int] = []

    /// Whether a seed only stops one node. Nothing then keeps the balancer from its scans, and it has many nodes to choose from.
    static func isSingleStop(seed: UInt64) -> Bool { seed.isMultiple(of: 10) }

    init(nodes count: Int, isSingleStop: Bool, _ dice: inout Dice) {
        var order = Array(0..<count)
        for index in order.indices { order.swapAt(index, dice.pick(index...count - 1)) }
        let pairs = order.indices.flatMap { a in order[(a + 1)...].map { (order[a], $0) } }
        let kind = isSingleStop ? 0 : dice.pick(0...3)
        stopped = order.suffix(isSingleStop ? 1 : kind == 0 ? dice.pick(2...count / 2) : dice.pick(0...1))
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

    /// Whether a node has lost its link to a running one, with which it still has a neighbour in common.
    func hasCut(at node: Int) -> Bool {
        neighbours.indices.contains { !links(node, $0) && neighbours[node] & neighbours[$0] != 0 }
    }

    /// Whether both nodes run, and their link works.
    func links(_ a: Int, _ b: Int) -> Bool { neighbours[a] & 1 << b != 0 }
}
