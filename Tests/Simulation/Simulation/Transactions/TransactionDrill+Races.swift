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

    /// The replicas of the transaction's other key do not hear of the clock by which a value has expired.
    func expireByAnotherClock() -> String? {
        let scene = TransactionCluster(nodes: 7, seed: seed)
        guard let (mortal, other) = scene.keysWithoutCommonReplica(seed) else {
            return "no two keys have different replicas"
        }
        let (ahead, near) = (scene.replicas(of: mortal)[0], scene.replicas(of: other))
        scene.cluster.run(forMs: 200)
        _ = scene.ask(.put(1, to: mortal, ttlMs: 400), at: ahead)
        let (cluster, endMs) = (scene.cluster, scene.cluster.nowMs + 80)
        let reader = scene.send(.transact(Transact(reads: [mortal, other])), to: near[0])
        scene.stallRounds(on: other.bytes, at: near[0], forMs: 80)
        cluster.run(forMs: 20)
        let stall = cluster.stall
        cluster.stall = { [unowned cluster] from, to, request, message in
            near.contains(to) && !near.contains(from) && cluster.nowMs < endMs ? nil : stall(from, to, request, message)
        }
        cluster.setSkew(of: ahead, toMs: 450)
        guard scene.number(of: mortal, at: ahead) == nil else { return "the value has not expired" }
        _ = scene.ask(.put(2, to: other), at: near[1])
        let count = scene.response(to: reader)?.transacted?.reads.count { $0.cell != nil }
        return count == 1 ? nil : "a consistent read saw \(count ?? -1) of two values that never existed together"
    }

    /// The first member of a group reaches its deadline while the group still reads.
    func refuseLateMember() -> String? {
        let scene = TransactionCluster(nodes: 4, seed: seed)
        guard let node = (0..<4).first(where: { !scene.replicas(of: keys[0]).contains($0) }) else {
            return "all nodes are replicas"
        }
        scene.cluster.run(forMs: 200)
        let ends = [1_300, 1_850].map { scene.cluster.nowMs + $0 }
        scene.cluster.stall = { [unowned cluster = scene.cluster] _, _, _, message in
            guard message.type == .replicaRead, let endMs = ends.first(where: { $0 > cluster.nowMs }) else { return 0 }
            return endMs - cluster.nowMs
        }
        let request = Message.transact(scene.increment([keys[0]]))
        var clients = [scene.send(request, to: node), scene.send(request, to: node)]
        scene.cluster.run(forMs: 1_000)
        clients.append(scene.send(request, to: node))
        let codes = clients.map { scene.response(to: $0)?.errorCode }
        return codes == [nil, .contended, nil] && scene.number(of: keys[0]) == 2
            ? nil : "a member counts after its refusal: \(codes)"
    }

    /// With `isMet`, a client overwrites the key that the transaction has read, and then reads the one that it writes.
    func delayVotes(byMs delayMs: UInt64, isMet: Bool) -> String? {
        let scene = TransactionCluster(seed: seed)
        var request = scene.increment([keys[0]], publishing: true)
        request.reads = [keys[1]]
        _ = scene.ask(.transact(request))
        scene.cluster.run(forMs: 100)
        let endMs = scene.cluster.nowMs + delayMs
        scene.cluster.stall = { [unowned cluster = scene.cluster] _, to, _, _ in
            to == 0 ? endMs - min(endMs, cluster.nowMs) : 0
        }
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
