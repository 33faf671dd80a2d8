package import JSON

/// A route's declaration of the resources that it touches. It alone decides what a client with grants may do there; the route's role
/// applies to all other clients. A route without a declaration is refused to clients with grants.
///
///     Route(.get, "/queues/{name}", .client, .readQueue, touches: .path(.view, .queue, "name"), describe)
///     Route(.post, "/lock/renew", .operator, .renewLock, touches: .body(.write, .lock, "name"), renew)
///
/// The gateway checks the named resources before it runs the handler or replays a stored response. A handler that touches further
/// resources, such as the topic of a new queue, calls ``Identity/require(_:_:_:)`` for them before it changes anything.
package enum Resources: Sendable {
    /// No grant opens the route.
    case closed
    /// The response describes the whole cluster or application: it needs `read:*:*`.
    case everything
    /// The response covers all resources of a kind: it needs a grant for `KIND:*`.
    case all(Access, ResourceKind)
    /// One resource, named by this parameter of the path.
    case path(Access, ResourceKind, String)
    /// The topic in the path. It needs `manage`, or the grants of ``Identity/mayCreateBriefTopic(_:)``, which the handler limits.
    case topicSettings
    /// One resource, named by this parameter of the query.
    case query(Access, ResourceKind, String)
    /// Every resource whose name begins with this parameter of the query. One grant must cover the whole prefix.
    case queryPrefix(Access, ResourceKind, String)
    /// One resource, named by this member of the body.
    case body(Access, ResourceKind, String)
    /// The resources that the function finds in the body. The request is refused as a whole unless all are granted.
    case bodyNames(Access, ResourceKind, @Sendable (JSONValue) -> [String])
    /// Many resources, each with its own outcome: the handler calls ``Identity/require(_:_:_:)`` for each.
    case eachChecked(Access, ResourceKind)
    /// Entries of several kinds: the handler calls ``Identity/require(_:_:_:)`` for all of them before it does anything.
    case eachEntry
    /// The response opens a stream, whose own declaration applies when the client uses it.
    case ofStream
    /// A listing, watch or stream that the handler filters by ``Identity/may(_:_:_:)``. Its cursors and counts must not depend on
    /// other resources.
    case filtered(ResourceKind)

    /// The access and the kind; nil for a declaration that names no kind.
    var subject: (access: Access, kind: ResourceKind)? {
        switch self {
        case .closed, .everything, .eachEntry, .ofStream: nil
        case .topicSettings: (.manage, .topic)
        case .filtered(let kind): (kind.listing, kind)
        case .all(let access, let kind), .eachChecked(let access, let kind), .path(let access, let kind, _),
            .query(let access, let kind, _), .queryPrefix(let access, let kind, _), .body(let access, let kind, _),
            .bodyNames(let access, let kind, _):
            (access, kind)
        }
    }

    /// Whether the handler decides about each resource, so that its response depends on the grants.
    var isLeftToHandler: Bool {
        switch self {
        case .eachChecked, .eachEntry, .filtered: true
        default: false
        }
    }

    /// Throws 403 unless the grants of the call's client permit what the head of the request names.
    func authorizeHead(of call: Call, _ grants: Grants) throws(Problem) {
        let identity = call.identity
        switch self {
        case .closed:
            throw identity.lacks(call.record.route?.role ?? .admin, for: "this request, which no grant permits,")
        case .everything:
            guard grants.readsEverything else { throw identity.lacks("\(Grant.readEverything)") }
        case .all(let access, let kind): try identity.require(access, kind, prefix: "")
        case .path(let access, let kind, let name): try identity.require(access, kind, call.parameter(name))
        case .topicSettings:
            let topic = call.parameter("topic")
            if !identity.mayCreateBriefTopic(topic) { try identity.require(.manage, .topic, topic) }
        case .query(let access, let kind, let name):
            guard let value = call.query[name] else { throw .invalidParameter(name, "is missing") }
            try identity.require(access, kind, value)
        case .queryPrefix(let access, let kind, let name):
            try identity.require(access, kind, prefix: call.query[name] ?? "")
        case .eachEntry, .ofStream: break
        case .filtered(let kind): try requireAny(kind.listing, kind, of: identity, grants)
        case .body(let access, let kind, _), .bodyNames(let access, let kind, _), .eachChecked(let access, let kind):
            try requireAny(access, kind, of: identity, grants)
        }
    }

    /// Throws 403 unless the grants of the call's client permit what the parsed body names.
    func authorizeBody(of call: Call) throws(Problem) {
        switch self {
        case .body(let access, let kind, let member):
            guard case .string(let name)? = call.json[member] else {
                throw .invalidBody([FieldError(field: member, detail: "expected the name of a \(kind.name)")])
            }
            try call.identity.require(access, kind, name)
        case .bodyNames(let access, let kind, let names):
            for name in names(call.json) { try call.identity.require(access, kind, name) }
        case .closed, .everything, .all, .path, .topicSettings, .query, .queryPrefix, .eachChecked, .eachEntry,
            .ofStream, .filtered:
            break
        }
    }

    private func requireAny(
        _ access: Access, _ kind: ResourceKind, of identity: Identity, _ grants: Grants
    ) throws(Problem) {
        guard !grants.all.contains(where: { $0.applies(to: access, kind) }) else { return }
        throw identity.lacks("\(access.word):\(kind.name):NAME")
    }
}
