extension Route {
    /// A sentence for the reference about the grant that opens the route; empty for a route that needs no token.
    var grantText: String {
        guard role != .open else { return "" }
        func grant(_ access: Access, _ kind: ResourceKind, _ name: String) -> String {
            "`\(access.word):\(kind.name):\(name)`"
        }
        return switch resources ?? .closed {
        case .closed: "No grant permits it."
        case .everything: "Grant: `\(Grant.readEverything)`."
        case .all(let access, let kind): "Grant: \(grant(access, kind, "*"))."
        case .path(let access, let kind, let name), .query(let access, let kind, let name),
            .body(let access, let kind, let name):
            "Grant: \(grant(access, kind, "{\(name)}"))."
        case .queryPrefix(let access, let kind, let name): "Grant: \(grant(access, kind, "{\(name)}*"))."
        case .bodyNames(let access, let kind, _), .eachChecked(let access, let kind):
            "Grant: \(grant(access, kind, "NAME")) for each \(kind.name)."
        case .topicSettings:
            "Grant: \(grant(.manage, .topic, "{topic}")); or to create \(ManagedTopicLimits.briefTopic), \(grant(.write, .topic, "{topic}")) with \(grant(.manage, .queue, "{topic}"))."
        case .eachEntry: "Each entry needs the grant of its own route."
        case .ofStream: "It needs the grant of the stream."
        case .filtered(let kind): "With grants, it shows only what \(grant(kind.listing, kind, "NAME")) permits."
        }
    }
}
