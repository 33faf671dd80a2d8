import ApplicationKit
import EnergyGuardRules
import Logging
import StormoClient
import Synchronization
import Wire

/// Those of the simulator's floors that have other data, and that it must therefore leave alone.
final class TakenFloors: Sendable {
    private let store: EnergyStore
    private let floors: Set<Int>
    private let logger: Logger
    private let taken = Mutex<Set<Int>>([])

    init(among floors: [Int], store: EnergyStore, logger: Logger) {
        (self.floors, self.store, self.logger) = (Set(floors), store, logger)
    }

    var all: Set<Int> { taken.withLock { $0 } }

    /// Finds the floors that have other data. A floor's `latest` reading is real unless a detector knows it as simulated.
    func load(latest: [Reading]) async throws {
        guard !floors.isEmpty else { return }
        let reported = Set(latest.map(\.piano))
        let real = try await store.storedFloors(floors.sorted()).filter {
            $0.document?.state.hasRealReadings == true
                || reported.contains($0.floor) && $0.document?.state.isSimulated != true
        }
        add(real.map(\.floor))
    }

    /// Adds each floor that gets another reading, until the task is cancelled.
    func watch() async throws {
        guard !floors.isEmpty else { return }
        try await untilReachable(pausesMs: store.settings.pausesMs, logger) {
            try await store.cluster.follow(EnergyTopics.readings, from: nil, logger: logger) { [self] records in
                add(
                    records.filter { !$0.record.isSimulated }.compactMap {
                        try? IngestPlan.reading(
                            $0.record.value, nowMs: EnergyTime.nowMs(), limits: store.settings.rules.reading
                        ).piano
                    })
            }
        }
    }

    private func add(_ found: [Int]) {
        let new = taken.withLock { taken in found.filter { floors.contains($0) && taken.insert($0).inserted } }
        guard !new.isEmpty else { return }
        logger.warning(
            "floors that have other data are not simulated",
            metadata: ["count": "\(new.count)", "floors": "\(Array(new.prefix(20)))"])
    }
}

extension Record {
    var isSimulated: Bool { headers.contains { $0.name == EnergyTopics.simulatedHeader } }
}
