import NodeCore
import QueueCore
import Wire

/// Disks are full or nearly so. Refusals must be certain, and the ways out must stay open.
extension TransactionDrill {
    func fillTwoDisks() -> String? {
        let scene = currentScene()
        guard let roomy = scene.log()?.primary else { return "the partition has no primary" }
        let request = scene.increment([keys[1]], publishing: true)
        let publish = Message.produce(Produce(partition: scene.partition, batch: request.batches[0].batch))
        func codes(full: [Int]) -> [ErrorCode?] {
            scene.setFull(full.map { (roomy + $0) % 3 })
            // `GivenUpIsGone` tells puts apart by their values.
            let writes: [Message] = [.put(full.count, to: keys[0]), publish, .transact(request)]
            return writes.map { scene.ask($0, at: roomy)?.errorCode }
        }
        guard codes(full: [1]) == [nil, nil, nil] else { return "one full disk stops writes" }
        guard codes(full: [1, 2]) == [.readOnly, .readOnly, .readOnly] else {
            return "two full disks leave a write in doubt"
        }
        guard codes(full: []) == [nil, nil, nil] else { return "writes do not resume" }
        return scene.log()?.records.count == 5 && scene.number(of: keys[1]) == 2 ? nil : "a refused write took effect"
    }

    func cancelOnFullDisks() -> String? {
        let scene = currentScene()
        for full in [[0, 1], [0, 1, 2]] {
            scene.setFull([])
            let id = TimerID(topic: "t", "\(full.count)")
            let timer = [id.pointer, id.key(dueMs: 2 * scene.cluster.wallMs)]
            _ = scene.ask(.transact(scene.increment(timer)))
            scene.cluster.run(forMs: 100)
            scene.setFull(full)
            var request = Transact(writes: (timer + keys).map { .init(key: $0, kind: .delete) })
            request.idempotency = .init(key: SystemKeys.outcome.key("/\(full.count)"), digest: 0)
            let replays = [2, 0].map { scene.ask(.transact(request), at: $0)?.transacted?.isReplayed }
            scene.cluster.run(forMs: 100)
            let isFreed = scene.cluster.stores.allSatisfy {
                $0.registers[timer[1]]?.accepted?.cell.content == .tombstone
            }
            guard replays == [false, true], isFreed, !scene.cluster.hasVotes else {
                return "\(full.count) full disks stop a cancellation"
            }
        }
        return nil
    }

    func exhaustOutcomeBudget() -> String? {
        let scene = currentScene()
        for store in scene.cluster.stores { store.spareBytes = 1 << 20 }
        _ = scene.ask(
            .transact(Transact(writes: [.init(key: keys[0], kind: .put, value: Array(repeating: 1, count: 200_000))])))
        func send(_ number: Int, reading reads: [Key]) -> Message? {
            var request = scene.increment([keys[1]])
            (request.reads, request.idempotency) = (reads, .init(key: SystemKeys.outcome.key("/\(number)"), digest: 0))
            defer { scene.cluster.run(forMs: 50) }
            return scene.ask(.transact(request))
        }
        // Large outcomes may take half of the least budget of 2 MiB.
        let codes = (0..<7).map { send($0, reading: [keys[0]])?.errorCode }
        guard codes == Array(repeating: nil, count: 6) + [.overloaded] else { return "outcomes exceed their budget" }
        guard send(0, reading: [keys[0]])?.transacted?.isReplayed == true else { return "an outcome was dropped" }
        return send(7, reading: [])?.transacted?.writes.first?.number == 7 ? nil : "large outcomes crowd out small ones"
    }
}

extension TransactionCluster {
    /// Fills the disks of these nodes, frees the others, and lets the nodes notice.
    func setFull(_ nodes: [Int]) {
        for (index, store) in cluster.stores.enumerated() {
            (store.readOnlyReason, store.hasReserve) = (nodes.contains(index) ? "the disk is full" : nil, true)
        }
        cluster.run(forMs: 1_500)
    }
}
