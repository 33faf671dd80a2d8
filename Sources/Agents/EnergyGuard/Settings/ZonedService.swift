import ApplicationKit
import EnergyGuardRules
import Logging
import ServiceLifecycle
import Settings
import Synchronization

/// Runs an agent in the building's zone, and starts it anew when that changes.
final class ZonedService: Service {
    /// An agent for one zone, and its metrics.
    typealias Run = (service: any Service, statistics: @Sendable () -> [AgentStatistics.Statistic])

    private static let checkEvery = Duration.seconds(2)

    private let energy: EnergyStore
    /// Whether the agent's own `energy.time-zone` becomes that of a building without one.
    private let storesSetting: Bool
    private let make: @Sendable (EnergyStore) throws(ConfigurationError) -> Run
    private let present: Mutex<Run>

    /// Calls `make` once without the stored zone, so that wrong settings are refused before the cluster is asked.
    init(
        _ energy: EnergyStore, _ context: AgentContext, storesSetting: Bool,
        make: @escaping @Sendable (EnergyStore) throws(ConfigurationError) -> Run
    ) throws(ConfigurationError) {
        (self.energy, self.storesSetting, self.make) = (energy, storesSetting, make)
        present = Mutex(try make(energy))
        context.statistics.add { [self] in present.withLock { $0.statistics }() }
    }

    func run() async throws {
        try await untilEnded { [self] in
            var zoned = try await untilReachable(pausesMs: energy.settings.pausesMs, energy.logger) {
                try await energy.zoned()
            }
            // On full disks the setting still counts in this process.
            if storesSetting, let zone = energy.settings.zone { try? await energy.store(zone, replaces: false) }
            while let changed = try await run(in: zoned) { zoned = changed }
        }
    }

    /// Returns the store of the next zone; nil if the agent has ended.
    private func run(in zoned: EnergyStore) async throws -> EnergyStore? {
        if zoned !== energy {
            energy.logger.notice(
                "the building's stored time zone applies",
                metadata: ["zone": "\(zoned.settings.rules.baseline.zone.name)"])
        }
        let run = try make(zoned)
        present.withLock { $0 = run }
        return try await withThrowingTaskGroup(of: EnergyStore?.self) { [energy] group in
            group.addTask {
                try await run.service.run()
                return nil
            }
            group.addTask {
                while true {
                    try await Task.sleep(for: Self.checkEvery)
                    if let next = try? await energy.zoned(), next.settings.zone?.name != zoned.settings.zone?.name {
                        return next
                    }
                }
            }
            defer { group.cancelAll() }
            return try await group.next() ?? nil
        }
    }
}
