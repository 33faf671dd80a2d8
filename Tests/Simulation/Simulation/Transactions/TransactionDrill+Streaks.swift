import NodeCore
import Wire

/// One coordinator keeps keys from one transaction to the next, and neither its own writes nor other clients may suffer.
extension TransactionDrill {
    /// The hold that carries a release reaches no other replica, and then its coordinator dies.
    func loseCarriedRelease() -> String? {
        // The attempt must time out before other nodes finish the earlier plan.
        let scene = TransactionCluster(seed: seed, limits: shortLimits)
        let count = scene.runStreak(on: keys)
        scene.stallRounds(on: keys[0].bytes, at: 0, forMs: 2_500, losing: true)
        guard scene.ask(.transact(scene.increment(keys)))?.transacted == nil else { return "a lost hold succeeded" }
        scene.cluster.run(forMs: 100)
        scene.cluster.crash(0)
        scene.cluster.announce(0, .dead)
        return keys.allSatisfy { scene.number(of: $0, at: 1) == count } ? nil : "a committed write is lost"
    }

    /// A compare-and-set and a transaction of another node want a key of a streak that never pauses.
    func interruptStreak() -> String? {
        let scene = currentScene()
        let first = scene.replicas(of: keys[0])[0]
        let (coordinator, request) = ((first + 1) % 3, Message.transact(scene.increment(keys)))
        let creation = RegisterChange.put(value: [], ttlMs: nil, condition: .absent)
        var count: Int64 = 0
        for message in [.writeRequest(WriteRequest(key: keys[0], consistency: .quorum, change: creation)), request] {
            count += scene.runStreak(on: keys, at: coordinator)
            let rival = scene.send(message, to: first)
            for _ in 0..<10 where scene.cluster.answer(of: rival) == nil {
                guard scene.ask(request, at: coordinator)?.transacted != nil else { return "a transaction failed" }
                count += 1
            }
            guard scene.cluster.answer(of: rival)?.type ?? .error != .error else { return "a \(message.type) starves" }
        }
        return keys.allSatisfy { scene.number(of: $0) == count + 1 } ? nil : "an increment is lost"
    }
}

extension TransactionCluster {
    /// Increments the keys until holds carry their releases, and returns the number of commits.
    func runStreak(on keys: [Key], at node: Int = 0) -> Int64 {
        let turns = 0..<cluster.limits.transactions.streakLengthMin + 3
        return Int64(turns.count { _ in ask(.transact(increment(keys)), at: node)?.transacted != nil })
    }
}
