/// Which nodes hold something of each partition, a replica or its leadership, and how to even that out.
///
/// Each topic is levelled by itself, because one topic may have most of the data or the load. The nodes' totals only decide who gets
/// a topic's remainder. Nodes and partitions are indices.
struct PartitionShares {
    /// Whether a partition with these holders may give the part of one node to another.
    typealias Rule = (_ partition: Int, _ holders: [Int], _ from: Int, _ to: Int) -> Bool

    private typealias Move = (partition: Int, from: Int, to: Int)

    private(set) var holders: [[Int]]
    private var topicOf: [Int] = []
    private var partitionsOf: [[Int]] = []
    /// By topic and node.
    private var counts: [[Int]] = []
    private var totals: [Int]
    private var movesOf: [Int]

    init(holders: [[Int]], topics: [TopicID], nodeCount: Int) {
        self.holders = holders
        totals = Array(repeating: 0, count: nodeCount)
        movesOf = Array(repeating: 0, count: holders.count)
        var numbers: [TopicID: Int] = [:]
        for (partition, id) in topics.enumerated() {
            let topic = numbers[id] ?? numbers.count
            if numbers.updateValue(topic, forKey: id) == nil {
                partitionsOf.append([])
                counts.append(Array(repeating: 0, count: nodeCount))
            }
            topicOf.append(topic)
            partitionsOf[topic].append(partition)
            for node in holders[partition] { count(1, of: partition, at: node) }
        }
    }

    /// Orders the nodes by how much they hold of a partition's topic, and then of all topics.
    func load(of node: Int, beside partition: Int) -> (ofTopic: Int, total: Int, node: Int) {
        (counts[topicOf[partition]][node], totals[node], node)
    }

    mutating func add(_ node: Int, to partition: Int) {
        holders[partition].append(node)
        count(1, of: partition, at: node)
    }

    /// The new holder takes the place of the old one in the partition's order.
    mutating func replace(_ old: Int, by new: Int, in partition: Int) {
        holders[partition] = holders[partition].map { $0 == old ? new : $0 }
        movesOf[partition] += 1
        count(-1, of: partition, at: old)
        count(1, of: partition, at: new)
    }

    /// Ends because every path lowers the sum of the squared counts of its topic, or keeps it and lowers that of the totals.
    mutating func level(by rule: Rule) {
        var hasMoved = true
        while exchange(&hasMoved, with: false) {
            for partitions in partitionsOf where level(partitions, by: rule) { hasMoved = true }
        }
    }

    private mutating func count(_ change: Int, of partition: Int, at node: Int) {
        counts[topicOf[partition]][node] += change
        totals[node] += change
    }

    /// Levels one topic, and makes at most one move for the totals, so that those moves spread over the topics.
    private mutating func level(_ partitions: [Int], by rule: Rule) -> Bool {
        func load(_ node: Int) -> (ofTopic: Int, total: Int, node: Int) { self.load(of: node, beside: partitions[0]) }
        var sources = totals.indices.filter { load($0).ofTopic > 0 }
        var hasMoved = false
        while let source = sources.max(by: { load($0) < load($1) }) {
            let (ofTopic, total, _) = load(source)
            let targets = totals.indices.filter { (load($0).ofTopic + 1, load($0).total + 1) < (ofTopic, total) }
            guard !targets.isEmpty else { break }
            var visited = [source]
            let path = findPath(to: targets.sorted { load($0) < load($1) }, in: partitions, visited: &visited, by: rule)
            guard let last = path.last else {
                // A lighter node has no other targets, so the nodes on the way are stuck too.
                sources.removeAll(where: visited.contains)
                continue
            }
            let isForTotals = load(last.to).ofTopic + 1 == ofTopic
            for move in path { replace(move.from, by: move.to, in: move.partition) }
            hasMoved = true
            if isForTotals { break }
        }
        return hasMoved
    }

    /// Returns the shortest chain of moves from the visited node to a target, or none. Hosts and zones can forbid the direct move.
    private func findPath(to targets: [Int], in partitions: [Int], visited: inout [Int], by rule: Rule) -> [Move] {
        var paths: [[Move]] = [[]]
        var next = 0
        while next < visited.count {
            let (node, path) = (visited[next], paths[next])
            next += 1
            let held = partitions.filter { partition in
                holders[partition].contains(node) && !path.contains { $0.partition == partition }
            }.sorted { (movesOf[$0], $0) < (movesOf[$1], $1) }
            func extend(to other: Int) -> [Move]? {
                held.first { rule($0, holders[$0], node, other) }.map { path + [($0, node, other)] }
            }
            for target in targets { if let found = extend(to: target) { return found } }
            for other in totals.indices where !visited.contains(other) && !targets.contains(other) {
                guard let longer = extend(to: other) else { continue }
                visited.append(other)
                paths.append(longer)
            }
        }
        return []
    }
}
