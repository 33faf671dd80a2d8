import ApplicationTestKit
import DroneDispatch
import Logging
import Synchronization

/// A store over a cluster in memory with a clock of its own, one millisecond further at each look.
func memoryStore(
    _ cluster: MemoryCluster, publisher: String = "test", clock: TestClock = TestClock()
) -> FleetStore<MemoryCluster> {
    FleetStore(
        cluster: cluster, publisher: publisher, logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() },
        nowMs: { clock.next() })
}

/// A clock that moves when it is looked at.
final class TestClock: Sendable {
    private let ms: Mutex<Int64>

    init(_ ms: Int64 = 1_770_000_000_000) { self.ms = Mutex(ms) }

    func next() -> Int64 {
        ms.withLock { ms in
            ms += 1
            return ms
        }
    }

    func advance(_ by: Int64) { ms.withLock { $0 += by } }
}

/// Waits until something holds; false after `seconds`.
func eventually(within seconds: Double = 20, _ condition: () async throws -> Bool) async rethrows -> Bool {
    let clock = ContinuousClock()
    let end = clock.now + .seconds(seconds)
    while clock.now < end {
        if try await condition() { return true }
        try? await Task.sleep(for: .milliseconds(5))
    }
    return try await condition()
}
