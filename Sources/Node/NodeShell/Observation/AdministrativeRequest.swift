import Wire

/// What a client's request changes of the cluster itself, for the audit log, and who reads passwords. Reading and writing data is none
/// of it, and neither are the positions that members of groups commit.
struct AdministrativeRequest {
    /// An infinitive whose third person ends in a plain "s".
    let verb: String
    let object: String

    private init(_ verb: String, _ object: String) {
        self.verb = verb
        self.object = object
    }

    /// Describes a request; nil for every other one.
    /// - Parameter name: a node's name for people.
    static func of(_ message: Message, by role: Role, _ name: (NodeID) -> String) -> Self? {
        switch message {
        case .changeRing(let request) where !request.dryRun: Self("change", "the ring: \(text(request.change))")
        case .forgetMember(let request): Self("forget", "the member \(request.node)")
        case .createTopic(let request): Self("make", "topic '\(request.name)' unless it exists")
        case .alterTopic(let request): Self("change", "topic '\(request.name)'")
        case .deleteIncarnation(let request): Self("delete", "topic '\(request.name)'")
        case .deleteTopic(let request): Self("delete", "topic '\(request.name)'")
        case .electPrimary(let request):
            Self("make", "\(name(request.node)) primary of partition \(request.partition) of topic '\(request.topic)'")
        case .repairRequest(let request) where request.begin: Self("begin", "a repair")
        case .pin: Self("begin", "a backup, with users and tokens")
        case .confirmClocks: Self("confirm", "the hosts' clocks")
        case .compactRequest: Self("begin", "a compaction")
        case .writeRequest(let request) where request.key == .accounts: Self("change", "users or tokens")
        // What is done by a gateway is in the gateway's own log.
        case .writeRequest(let request) where role == .tool:
            GroupRegister.parse(request.key).flatMap { of(request.change, at: $0) }
        // Gateways do so all the time, to know their callers.
        case .readRequest(let request) where request.key == .accounts && role == .tool: Self("read", "users and tokens")
        default: nil
        }
    }

    /// Only who sets a position from outside leaves a register without an owner.
    private static func of(_ change: RegisterChange, at place: (group: String, partition: PartitionID)) -> Self? {
        let position = "the position of group '\(place.group)' in partition \(place.partition.index) of topic"
        switch change {
        case .put(let value, _, _):
            guard let register = try? GroupRegister(value), register.owner.isEmpty, let offset = register.offset else {
                return nil
            }
            return Self("set", "\(position) '\(register.topic)' to \(offset)")
        case .delete: return Self("delete", "\(position) \(place.partition.topic)")
        default: return nil
        }
    }

    private static func text(_ change: RingChange) -> String {
        switch change {
        case .add(let node): "add \(node)"
        case .remove(let node): "remove \(node)"
        case .replace(let node, let other): "replace \(node) with \(other)"
        case .replicationFactor(let count): "\(count) replicas"
        case .abort: "abort"
        }
    }
}
