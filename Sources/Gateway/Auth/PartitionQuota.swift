import StormoClient
import Wire

/// Keeps the topics that an account's grants let it manage within ``ManagedTopicLimits/partitionsMax``.
///
/// Counting partitions and adding some are two steps, so concurrent requests would each find room. A lock of the account makes them take
/// turns at all gateways. The count comes from the topics' registers, so no stored total can drift from them.
struct PartitionQuota: Sendable {
    /// The account's name follows. The routes for locks refuse these names.
    static let lockPrefix = "gateway/partitions/"

    private let identity: Identity
    private let context: GatewayContext

    private var client: StormoClient { context.client }
    private var lock: String { Self.lockPrefix + identity.name }

    init(of identity: Identity, in context: GatewayContext) {
        self.identity = identity
        self.context = context
    }

    /// Runs `change`, which leaves `topic` with that many partitions. Throws 403 if it would grow beyond the quota, and 503 if the lock
    /// stays held.
    func admit<Value>(_ topic: String, partitions: UInt32, _ change: () async throws -> Value) async throws -> Value {
        guard isCounted(topic) else { return try await change() }
        let outcome = try await client.acquire(
            lock, owner: "gateway", ttlMs: ManagedTopicLimits.leaseMs, waitMs: ManagedTopicLimits.lockWaitMs)
        guard case .acquired(let held, _) = outcome else { throw shedding() }
        let result: Result<Value, any Error>
        do {
            try await check(topic, partitions: partitions)
            // A count that outlasted the lease may have missed the next holder's topic.
            let renewal = try await client.renew(lock, token: held.token, ttlMs: ManagedTopicLimits.leaseMs)
            guard renewal.applied else { throw shedding() }
            result = .success(try await change())
        } catch { result = .failure(error) }
        // If this fails, the lease ends by itself.
        _ = try? await client.release(lock, token: held.token)
        return try result.get()
    }

    /// The same for a queue's topic, which `create` never enlarges. Workers declare their queues at every start, so an existing topic
    /// takes no lock.
    func admitIfMissing<Value>(
        _ topic: String, partitions: UInt32, _ create: () async throws -> Value
    ) async throws -> Value {
        guard isCounted(topic), try await client.get(TopicRegister.key(topic)) == nil else {
            return try await create()
        }
        return try await admit(topic, partitions: partitions, create)
    }

    private func check(_ topic: String, partitions: UInt32) async throws {
        var present: UInt32 = 0
        var total = Int(partitions)
        try await client.forEachPage(prefix: SystemKeys.topic.key().description) { items in
            for item in items {
                guard let stored = VersionedValue(item.cell), let register = TopicRegister(stored.value) else {
                    continue
                }
                if register.name == topic {
                    present = register.configuration.partitions
                } else if isCounted(register.name) {
                    total += Int(register.configuration.partitions)
                }
            }
        }
        let limit = context.configuration.managedTopics.partitionsMax
        guard partitions > present, total > limit else { return }
        throw Problem.forbidden(
            "the topics of this token would have \(total) partitions, and gateway.manage-partitions-max is \(limit)")
    }

    /// A token that only creates queues, as Celery's does, manages no topics. An account with a role has no quota either.
    private func isCounted(_ topic: String) -> Bool { identity.grants != nil && identity.may(.manage, .topic, topic) }

    private func shedding() -> Problem {
        context.metrics.count(.requestsShed)
        return .overloaded("other requests of \(identity.name) are changing its topics; retry")
    }
}
