import Testing

@testable import Simulation

@Suite struct ClusterDrillTests {
    @Test(arguments: ClusterDrill.Kind.allCases)
    func `a cluster keeps its bounds and its promises`(kind: ClusterDrill.Kind) {
        let drills = (UInt64(0)...).lazy.map(ClusterDrill.init).filter { $0.kind == kind }
        for seed in drills.prefix(6).map(\.seed) {
            let failures = Simulator.run(Scenario(seed: seed, .drills)).failures
            #expect(failures.isEmpty, "stormo-sim run --drills --seed \(seed): \(failures)")
        }
    }
}
