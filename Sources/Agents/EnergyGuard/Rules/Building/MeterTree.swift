package import JSON

/// Which meter is downstream of which, so that no energy is counted twice. A meter is identified by its floor number.
///
/// A meter without an entry hangs directly under the root. The empty tree is therefore the sum of all floors.
package struct MeterTree: Equatable, Sendable {
    /// The most entries of a tree.
    package static let entriesMax = 2_000
    /// The most levels under the root.
    package static let depthMax = 8

    /// A place in the tree.
    package enum Node: Hashable, Sendable, CustomStringConvertible {
        /// The root of a tree without a main meter.
        case site
        /// A named sum of the nodes under it, such as a building without a meter of its own.
        case group(String)
        case meter(Int)

        /// The node's name in messages.
        package var description: String {
            switch self {
            case .site: "the site"
            case .group(let name): "group \"\(name)\""
            case .meter(let floor): "floor \(floor)"
            }
        }

        /// The meter's number; nil for a sum.
        package var floor: Int? { if case .meter(let floor) = self { floor } else { nil } }
    }

    /// The position of a meter or a group.
    package struct Entry: Equatable, Sendable {
        package var node: Node
        /// Nil for the root.
        package var parent: Node?
        /// Whether the meter counts generated energy in the register in which others count drawn energy.
        package var isReversed: Bool

        /// Creates an entry, by default directly under the root.
        package init(_ node: Node, parent: Node? = nil, isReversed: Bool = false) {
            (self.node, self.parent, self.isReversed) = (node, parent, isReversed)
        }
    }

    /// A node in a walk through the tree.
    package struct Visit: Equatable, Sendable {
        package let node: Node
        /// Nil where the walk began.
        package let parent: Node?
        /// Levels under the node at which the walk began.
        package let depth: Int
        /// See ``Entry/isReversed``.
        package let isReversed: Bool
        /// Whether a meter is upstream of it, within the walk or not.
        package let isBehindMeter: Bool
    }

    /// The name of the site or building.
    package var name: String?
    /// The meter at the grid connection, upstream of all others.
    package var main: Int?
    /// In the order in which they were given.
    package var entries: [Entry]

    /// Creates a tree without validating it; see ``problems``.
    package init(name: String? = nil, main: Int? = nil, entries: [Entry] = []) {
        (self.name, self.main, self.entries) = (name, main, entries)
    }

    /// The node that stands for the whole site.
    package var root: Node { main.map(Node.meter) ?? .site }

    /// The reasons for which this is not a valid tree, with fields named as in its JSON.
    package var problems: [FieldError] {
        var problems: [FieldError] = []
        var parents: [Node: Node] = [:]
        let listed = Set(entries.map(\.node))
        var seen: Set<Node> = []
        for (index, entry) in entries.enumerated() {
            func refuse(_ reason: String) { problems.append(FieldError(field: "nodes[\(index)]", detail: reason)) }
            if !seen.insert(entry.node).inserted {
                refuse("\(entry.node) is listed twice; it can have only one place in the tree")
            } else if let parent = entry.parent, entry.node == root {
                refuse("\(entry.node) is the main meter, so it cannot be under \(parent)")
            } else if let parent = entry.parent, parent.floor == nil, !listed.contains(parent) {
                refuse("\(entry.node) is under \(parent), which is not listed")
            } else if entry.parent != root {
                parents[entry.node] = entry.parent
            }
        }
        var explained: Set<Node> = []
        for (index, entry) in entries.enumerated() {
            var path = [entry.node]
            var onPath: Set = [entry.node]
            var next = parents[entry.node]
            while let node = next, !explained.contains(node), onPath.insert(node).inserted {
                path.append(node)
                next = parents[node]
            }
            let reason: String
            if let next, explained.contains(next) {
                continue
            } else if let next, let start = path.firstIndex(of: next) {
                let cycle = (path[start...] + [next]).map(\.description)
                let shown = cycle.count > 12 ? cycle.prefix(10) + ["…", next.description] : cycle
                reason = "the tree has a cycle: \(shown.joined(separator: " is under "))"
            } else if path.count > Self.depthMax {
                reason = "\(entry.node) is \(path.count) levels deep; a tree has at most \(Self.depthMax)"
            } else {
                continue
            }
            explained.formUnion(path)
            problems.append(FieldError(field: "nodes[\(index)].parent", detail: reason))
        }
        return problems
    }

    /// Lists `start` and all nodes under it, each before its children; groups come first, then meters by number.
    ///
    /// `floors` are the meters that exist whether the tree names them or not. The tree must have no ``problems``.
    package func walk(from start: Node, floors: [Int]) -> [Visit] {
        let byNode = Dictionary(entries.map { ($0.node, $0) }) { first, _ in first }
        let named = entries.flatMap { [$0.node.floor, $0.parent?.floor] }.compactMap(\.self)
        let nodes = entries.map(\.node).filter { $0.floor == nil } + Set(floors + named).sorted().map(Node.meter)
        let children = Dictionary(grouping: nodes.filter { $0 != root }) { byNode[$0]?.parent ?? root }
        func isBehindMeter(_ node: Node) -> Bool {
            let parent = byNode[node]?.parent ?? root
            return node != root && (parent.floor != nil || isBehindMeter(parent))
        }
        func visit(_ node: Node, parent: Node?, depth: Int) -> [Visit] {
            [
                Visit(
                    node: node, parent: parent, depth: depth, isReversed: byNode[node]?.isReversed ?? false,
                    isBehindMeter: isBehindMeter(node))
            ]
                + (children[node] ?? []).flatMap { visit($0, parent: node, depth: depth + 1) }
        }
        return visit(start, parent: nil, depth: 0)
    }
}
