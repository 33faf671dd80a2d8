import NodeCore
import Wire

/// Each of these stops one step of the protocol, lets other clients act, and checks only what clients see.
extension TransactionDrill {
    func expireBetweenReads() -> String? {
        let scene = TransactionCluster(seed: seed)
        _ = scene.ask(.put(1, to: keys[0], ttlMs: 100))
        scene.stallRounds(on: keys[1].bytes, at: 0, forMs: 300)
        let reader = scene.send(.transact(Transact(reads: keys)))
        scene.cluster.run(forMs: 150)
        guard scene.number(of: keys[0], at: 1) == nil else { return "the value has not expired" }
        _ = scene.ask(.put(2, to: keys[1]), at: 1)
        let count = scene.response(to: reader)?.transacted?.reads.count { $0.cell != nil }
        return count == 1 ? nil : "a consistent read saw \(count ?? -1) of two values that never existed together"
    }

    /// With `isMet`, a client overwrites the key that the transaction has read, and then reads the one that it writes.
    func delayCommit(byMs delayMs: UInt64, isMet: Bool) -> String? {
        let scene = TransactionCluster(seed: seed)
        var request = scene.increment([keys[0]], publishing: true)
        request.reads = [keys[1]]
        _ = scene.ask(.transact(request))
        scene.cluster.run(forMs: 100)
        scene.stallRounds(on: TransactionSlot.keyPrefix, at: 0, forMs: delayMs)
        let writer = scene.send(.transact(request))
        scene.cluster.run(forMs: 100)
        if isMet { _ = scene.ask(.put(7, to: keys[1]), at: 1) }
        let seen = isMet ? scene.number(of: keys[0], at: 1) : nil
        let response = scene.response(to: writer)
        scene.cluster.run(forMs: 4_000)
        let count = scene.number(of: keys[0])
        guard count == scene.log().map({ Int64($0.records.count) }) else {
            return "writes and records differ in number"
        }
        if case .error(let error)? = response {
            return error.code == .outcomeUnknown || count == 1 ? nil : "a transaction that failed took effect"
        }
        let isBeforeOverwrite = response?.transacted?.reads.first?.cell == nil
        return count == 2 && !(isBeforeOverwrite && seen == 1) ? nil : "a read missed an earlier transaction"
    }

    func readPlanAroundExpiry() -> String? {
        let scene = TransactionCluster(seed: seed)
        var request = scene.increment([keys[0]], publishing: true)
        request.writes[0].ttlMs = 2_200
        scene.preventDeferrals()
        scene.cluster.weather.lostTypes = [.append]
        guard scene.ask(.transact(request))?.transacted?.isPending == true else {
            return "the transaction is not pending"
        }
        for node in 0..<2 { scene.cluster.cut(node, 2) }
        scene.cluster.setSkew(of: 0, toMs: 450)
        guard case .readAnswer(let first)? = scene.ask(.readRequest(ReadRequest(key: keys[0], consistency: .quorum)))
        else { return nil }
        scene.cluster.heal()
        return first.cell?.value(atMs: 0) == nil && scene.number(of: keys[0], at: 2) != nil
            ? "an expired value came back" : nil
    }

    func overtakeOverwrite() -> String? {
        let scene = TransactionCluster(seed: seed)
        let replicas = scene.replicas(of: keys[0])
        scene.stallRounds(on: keys[0].bytes, at: replicas[2], forMs: 300)
        let writer = scene.send(.put(7, to: keys[0]), to: replicas[2])
        scene.cluster.run(forMs: 20)
        let sum = scene.ask(.transact(scene.increment([keys[0]])), at: replicas[0])?.transacted?.writes.first?.number
        return sum == 1 && scene.response(to: writer)?.type == .writeAnswer && scene.number(of: keys[0]) == 7
            ? nil : "an overwrite that the transaction did not see was not written after it"
    }

    func releaseOverMinority() -> String? {
        let scene = TransactionCluster(seed: seed, limits: shortLimits)
        let replicas = scene.replicas(of: keys[0])
        guard stall(scene, at: 0) else { return "the transaction is not pending" }
        scene.stallRounds(on: keys[0].bytes, at: replicas[0], forMs: 450, losing: true)
        _ = scene.ask(.put(7, to: keys[0]), at: replicas[0])
        scene.cluster.weather = Weather()
        scene.cluster.run(forMs: 3_000)
        scene.cluster.crash(replicas[0])
        return scene.number(of: keys[0], at: replicas[1]) == nil
            ? "both the transaction and the overwrite are gone" : nil
    }

    func repeatHoldAfterOverwrite() -> String? {
        let scene = TransactionCluster(seed: seed, limits: shortLimits)
        guard stall(scene, at: 0), let intent = scene.cluster.stores[0].registers[keys[0]]?.accepted?.cell.intent else {
            return "the transaction is not pending"
        }
        _ = scene.ask(.put(7, to: keys[0]))
        scene.deliver(.hold(HoldKey(key: keys[0], intent: intent)), from: 0, to: 1)
        scene.cluster.run(forMs: 50)
        return scene.number(of: keys[0]) == 7 ? nil : "a transaction's value came back after an overwrite"
    }

    /// The primary dies with another batch and the transaction's, which is then published several times.
    func failOverWhilePublishing() -> String? {
        let scene = TransactionCluster(seed: seed, limits: shortLimits)
        let request = scene.increment([keys[0]], publishing: true)
        _ = scene.ask(.transact(request))
        guard let primary = scene.log()?.primary else { return "the partition has no primary" }
        scene.cluster.weather.lostTypes = [.append]
        _ = scene.send(.produce(Produce(partition: scene.partition, batch: request.batches[0].batch)), to: primary)
        _ = scene.ask(.transact(request), at: (primary + 1) % 3)
        scene.cluster.run(forMs: 1_200)
        scene.cluster.crash(primary)
        scene.cluster.announce(primary, .dead)
        scene.cluster.weather = Weather()
        scene.stallRounds(on: keys[0].bytes, at: nil, forMs: 3_000, losing: true)
        scene.cluster.run(forMs: 6_000)
        let count = scene.log()?.records.count
        return count == 2 ? nil : "two transactions have \(count ?? 0) records"
    }
}
