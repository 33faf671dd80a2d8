/// A node's name, read as `HOST` or `HOST@NUMBER`: the nodes `n1`, `n1@2` and `n1@3` run on the host `n1`.
///
/// The name carries the host because gossip, the ring and the data directory of every version already keep it.
package struct NodeName: Hashable, Sendable {
    /// The whole name if it has no number.
    package let host: String
    /// 1 to `WireLimits.ringMembersMax`; nil if the name has none, which counts as the host's first node.
    package let number: Int?

    /// Parses a name. Every text is a valid one.
    package init(_ text: String) {
        if let at = text.lastIndex(of: "@"), at > text.startIndex {
            let digits = text[text.index(after: at)...]
            if let number = Int(digits), (1...WireLimits.ringMembersMax).contains(number), "\(number)" == digits {
                (host, self.number) = (String(text[..<at]), number)
                return
            }
        }
        (host, number) = (text, nil)
    }

    /// Whether `text` names this node. `n1@1` names the node `n1` alone, where `n1` would stand for its whole host.
    package func matches(_ text: String) -> Bool {
        text == "\(host)@\(number ?? 1)" || number == nil && text == host
    }

    /// Returns the nodes of the host called `text`; nil unless one of them has a number, because `text` then names one node.
    package static func nodes<Node>(onHost text: String, among nodes: [Node], name: (Node) -> String) -> [Node]? {
        let found = nodes.filter { NodeName(name($0)).host == text }
        return found.contains { NodeName(name($0)).number != nil } ? found : nil
    }
}

extension RingMember {
    /// The host that its name states.
    package var host: String { NodeName(name).host }
}
