import NodeCore
import Testing
import Wire

@testable import Simulation

@Suite struct SystemSpaceTests {
    private func scene(_ limits: CoreLimits = CoreLimits()) -> TransactionCluster {
        let scene = TransactionCluster(limits: limits)
        return scene
    }

    /// Returns the code of a refusal. Without `bytes` it deletes.
    @discardableResult
    private func write(_ key: Key, bytes: Int?, if condition: Condition = .none, in scene: TransactionCluster)
        -> ErrorCode?
    {
        let put = bytes.map {
            RegisterChange.put(value: Array(repeating: 1, count: $0), ttlMs: nil, condition: condition)
        }
        defer { scene.cluster.run(forMs: 30) }
        return scene.ask(
            .writeRequest(WriteRequest(key: key, consistency: .quorum, change: put ?? .delete(condition: .none))))?
            .errorCode
    }

    private func bytes(of account: SystemKeys.Account, in scene: TransactionCluster) -> Int? {
        scene.cluster.nodes[1]?.gauges.first { $0.name == Statistic.bytes(of: account).name }.map { Int($0.value) }
    }

    @Test(arguments: [SystemKeys.outcome, .response, .timer, .timerID, .queue, .queueData, .lock, .group])
    func `a family that users can grow is counted, also after a restart, and deleted on full disks`(family: SystemKeys)
        throws
    {
        let scene = scene()
        let keys = (0..<3).map { family.key("u/\($0)") }
        for key in keys { write(key, bytes: 150_000, in: scene) }
        #expect(bytes(of: family.account, in: scene).map { $0 / 10_000 } == 45)
        scene.cluster.crash(1)
        scene.cluster.restart(1)
        scene.setFull([0, 1, 2])
        #expect(bytes(of: family.account, in: scene).map { $0 / 10_000 } == 45)
        let goesOn = [.queue, .queueData, .lock, .group].contains(family)
        #expect(write(family.key("u/new"), bytes: 10, in: scene) == (goesOn ? nil : .readOnly))
        for key in keys { #expect(write(key, bytes: nil, in: scene) == nil) }
        #expect(bytes(of: family.account, in: scene).map { $0 / 10_000 } == 0)
    }

    @Test func `no family's prefix hides another's`() {
        #expect(SystemKeys.allCases.map { SystemKeys($0.key("x")) } == SystemKeys.allCases)
    }

    @Test func `the budget stops the heavy user's claims first, and never a replay or a response`() {
        let scene = scene()
        for store in scene.cluster.stores { store.spareBytes = 1 << 20 }
        func key(_ name: String) -> Key { SystemKeys.response.key(name) }
        func claim(_ name: String) -> ErrorCode? { write(key(name), bytes: 100, if: .absent, in: scene) }
        for name in ["ada/1", "ada/2"] { write(key(name), bytes: 980_000, in: scene) }
        #expect(["ada/3", "ada/1", "bob/1"].map(claim) == [.overloaded, nil, nil])
        let version = scene.cluster.stores[0].registers[key("bob/1")]?.accepted?.cell.version ?? .zero
        #expect(write(key("bob/1"), bytes: 200_000, if: .version(version), in: scene) == nil)
        #expect(claim("bob/2") == .overloaded)
        write(key("ada/1"), bytes: nil, in: scene)
        #expect(claim("ada/3") == nil)
    }

    @Test func `outcomes on full disks stop at the allowance, while deletions without one and locks go on`() {
        var limits = CoreLimits()
        limits.replica.fullDiskGrowthBytesMax = 2_000
        let scene = scene(limits)
        write(Key("a"), bytes: 1, in: scene)
        scene.setFull([0, 1, 2])
        var request = Transact(writes: [.init(key: Key("a"), kind: .delete)])
        let codes = (0..<14).map { number in
            request.idempotency = .init(key: SystemKeys.outcome.key("/\(number)"), digest: 0)
            return scene.ask(.transact(request))?.errorCode
        }
        #expect(codes[0] == nil && Set(codes) == [nil, .readOnly])
        request.idempotency = nil
        #expect(scene.ask(.transact(request))?.transacted != nil)
        #expect(write(SystemKeys.lock.key("l"), bytes: 10, in: scene) == nil)
        #expect(!scene.cluster.hasVotes)
    }
}
