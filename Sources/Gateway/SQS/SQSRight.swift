/// What an action does to its queue, in terms of roles and grants.
enum SQSRight: Sendable {
    case describe, send, receive, manage

    /// Throws 403 unless the client has this right. It depends only on the name, so a refusal does not reveal whether the queue exists.
    func require(of identity: Identity, on queue: String) throws(Problem) {
        guard identity.grants != nil else {
            let role = self == .manage ? AccessRole.operator : .client
            guard identity.role >= role else { throw identity.lacks(role, for: "this action") }
            return
        }
        let topic = SQSAddress.topic(of: queue)
        switch self {
        case .describe: if !identity.may(.publish, .topic, topic) { try identity.require(.view, .queue, queue) }
        case .send: try identity.require(.publish, .topic, topic)
        case .receive: try identity.require(.consume, .queue, queue)
        case .manage:
            try identity.require(.manage, .queue, queue)
            try identity.require(.write, .topic, topic)
        }
    }
}
