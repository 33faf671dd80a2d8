import Certificates
import QueueCore
import Wire
import WireTransport

/// What a client's request changes of the cluster itself, for the audit log, and who reads passwords. Reading and writing data is none
/// of it, and neither are the positions that members of groups commit.
struct AdministrativeRequest {
    /// An infinitive whose third person ends in a plain "s".
    let verb: String
    let object: String
    /// Whether one command makes it many times, so that only the first of a connection gets a line.
    let recurs: Bool

    private init(_ verb: String, _ object: String, recurs: Bool = false) {
        self.recurs = recurs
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
        case .writeRequest(let request): of(request.change, at: request.key, by: role)
        case .namedWrite(let request): of(request.change, at: request.key, by: role)
        case .transact(let request) where role != .gateway:
            request.writes.lazy.compactMap { of(nil, at: $0.key, by: role) }.first
        // Gateways read these all the time, to know their callers.
        case .readRequest(let request) where role != .gateway && SystemKeys(request.key) == .gateway:
            Self("read", request.key == .accounts ? "users and tokens" : subject(ofGatewayKey: request.key))
        case .scanRequest(let request) where role != .gateway && !request.keysOnly && !request.prefix.isEmpty:
            Key.accounts.bytes.starts(with: request.prefix) ? Self("read", "users and tokens") : nil
        default: nil
        }
    }

    /// The rule of each family of system keys. `change` is nil in a transaction. A gateway's changes are in its own log.
    private static func of(_ change: RegisterChange?, at key: Key, by role: Role) -> Self? {
        guard role != .gateway || key == CertificateList.revokedKey, let family = SystemKeys(key)
        else { return nil }
        let verb = if case .delete? = change { "delete" } else { "change" }
        func name(after prefix: [UInt8]) -> String {
            String(decoding: key.bytes.dropFirst(prefix.count), as: UTF8.self)
        }
        switch family {
        case .gateway: return Self("change", subject(ofGatewayKey: key))
        case .group:
            guard role == .tool, let change, let place = GroupRegister.parse(key) else { return nil }
            return of(change, at: place)
        case .queue:
            switch QueueKey(key) {
            case .definition(let queue)?: return Self(verb, "queue '\(queue)'")
            // A node cannot tell a purge from a receive. A command's name says which it is, and programs are workers.
            case .state(let queue, _, _)? where role == .tool, .letters(let queue, _)? where role == .tool:
                return Self("change", "the messages of queue '\(queue)'", recurs: true)
            default: return nil
            }
        case .topic: return Self(verb, "topic '\(name(after: family.prefix))'")
        case .partition: return Self(verb, "the replicas of partition \(name(after: family.prefix))")
        case .timer where key.bytes.starts(with: TimerKey.schedulePrefix):
            return Self(verb, "schedule '\(name(after: TimerKey.schedulePrefix))'")
        case .timer, .timerID: return role == .tool ? Self("change", "delayed records", recurs: true) : nil
        case .outcome, .response, .settingResponse:
            return role == .tool && verb == "delete" ? Self(verb, "outcomes of idempotency keys", recurs: true) : nil
        case .restore: return Self(verb, "the mark of a restore", recurs: true)
        case .slot, .decision, .pendingOutcome, .transactionsEnabled, .lock, .term, .queueData, .queueLease,
            .groupMember,
            .timerPause, .scheduleRoom, .deduplication, .backup:
            return nil
        }
    }

    private static func subject(ofGatewayKey key: Key) -> String {
        if key == CertificateList.revokedKey { return "the revoked certificates" }
        return "the gateways' \(String(decoding: key.bytes.dropFirst(SystemKeys.gateway.prefix.count), as: UTF8.self))"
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
