import Glibc
import Synchronization
import Testing

@testable import NodeStorage

/// The storage under failing calls, bad sectors, full disks, kills and losses of power. `STORMO_CRASH_SEEDS` asks for more histories.
@Suite(.timeLimit(.minutes(30))) struct CrashTests {
    private static let seeds = getenv("STORMO_CRASH_SEEDS").flatMap { UInt64(String(cString: $0)) } ?? 60

    @Test func `every durable entry survives a crash at any call`() {
        var merges: UInt64 = 0
        for seed in 0..<Self.seeds {
            let history = CrashHistory(seed: seed)
            #expect(throws: Never.self, "seed \(seed)") { try history.run() }
            merges += history.merges
        }
        #expect(merges > Self.seeds)
    }

    @Test func `a first start that loses power can be repeated`() throws {
        for seed in 0..<UInt64(1_000) {
            let directory = TemporaryDirectory()
            let disk = try CrashingFileSystem(directory, seed: seed)
            defer { disk.unmount() }
            disk.faults.withLock { $0.callsToCrash = Int(seed % 125) }
            try? TestEngine(directory).engine.close()
            try disk.losePower()
            disk.faults.withLock { $0.callsToCrash = .max }
            #expect(throws: Never.self, "seed \(seed)") { try TestEngine(directory).engine.close() }
        }
    }

    @Test(arguments: [
        ".run", ".values", "/runs", "/catalog.sqlite", "/catalog.sqlite-wal", ".journal", "/journal", ".log",
        "/state.sqlite", "/state.sqlite-wal", "/state.sqlite.v5",
    ])
    func `a storage that skips a sync is caught`(suffix: String) {
        #expect((0..<500).contains { (try? CrashHistory(seed: $0).run(unsyncedSuffix: suffix)) == nil })
    }

    @Test(arguments: StorageMutation.allCases) func `a storage that frees too early is caught`(rule: StorageMutation) {
        #expect((0..<500).contains { (try? CrashHistory(seed: $0, mutation: rule).run()) == nil })
    }
}
