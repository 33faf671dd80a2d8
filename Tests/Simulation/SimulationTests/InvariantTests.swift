import NodeCore
import Testing
import Wire

@testable import Simulation

@Suite struct InvariantTests {
    /// The workload of clocks runs no nodes.
    @Test(arguments: Workload.allCases.filter { $0 != .clocks })
    func `every workload runs the invariants`(workload: Workload) {
        let names = Set(Invariants.all(workload).map(\.name))
        #expect(names.isSuperset(of: Invariants.all(.registers).map(\.name)))
        if ![.registers, .groups, .queues].contains(workload) {
            #expect(names.isSuperset(of: Invariants.ofLogs().map(\.name)))
        }
        let statistics = Simulator.run(Scenario(seed: 1, workload)).statistics
        #expect(statistics.count(.checked, InvariantMonitor.eventsName) > 50)
    }

    @Test func `an invariant that breaks in a script's cluster fails the run`() {
        let result = InvariantMonitor(.retries).run {
            let (scene, key) = (TransactionCluster(), Key("k"))
            _ = scene.ask(.put(1, to: key))
            scene.cluster.run(forMs: 100)
            scene.cluster.observer?.happened(.applied(0, .register(key, .empty)))
            return RunResult()
        }
        #expect(result.failures.map(\.check) == [PromisesStay().name])
    }
}
