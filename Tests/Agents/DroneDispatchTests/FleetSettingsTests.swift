import ApplicationKit
import DroneDispatchRules
import Logging
import SampleData
import Settings
import Testing

@testable import DroneDispatch

/// From settings to what the agents take.
@Suite struct FleetSettingsTests {
    private func settings<Kind: Agent>(
        _ agent: Kind.Type, flags: [String: String] = [:], environment: [String: String] = [:]
    ) throws -> ResolvedSettings {
        let definitions = AgentSettings.all + Kind.settings
        return try ResolvedSettings(definitions, catalogue: definitions, flags: flags, environment: environment)
    }

    @Test func `the fleet's defaults are those of its layer`() throws {
        #expect(try FleetSettings(settings(DispatcherAgent.self)) == FleetSettings())
        let simulator = try SimulatorConfiguration(settings(DroneSimulatorAgent.self), name: "s")
        #expect(simulator.tickMs == SimulatorConfiguration(name: "s", drones: 1).tickMs)
        #expect(simulator.plan.drones == 60)
        let dispatcher = try DispatcherConfiguration(settings(DispatcherAgent.self), name: "d")
        #expect(dispatcher.roundMs == DispatcherConfiguration(name: "d").roundMs)
        #expect(dispatcher.leaseMs == DispatcherConfiguration(name: "d").leaseMs)
    }

    @Test func `speed reaches all who fly by it`() throws {
        let flags = ["agent.speed": "60"]
        #expect(
            try SimulatorConfiguration(settings(DroneSimulatorAgent.self, flags: flags), name: "s").speedFactor
                == 60)
        #expect(
            try DispatcherConfiguration(settings(DispatcherAgent.self, flags: flags), name: "d").limits
                .speedFactor == 60)
        let orders = try OrderGeneratorConfiguration(
            settings(OrderGeneratorAgent.self, flags: flags), logger: Logger(label: "test"))
        guard case .random(.poisson(let perMinute)) = orders.source else {
            Issue.record("orders are not Poisson: \(orders.source)")
            return
        }
        #expect(perMinute == 96)
    }

    @Test func `bursts keep the mean that was asked for`() throws {
        let flags = ["fleet.orders": "10", "fleet.pattern": "bursty"]
        let orders = try OrderGeneratorConfiguration(
            settings(OrderGeneratorAgent.self, flags: flags), logger: Logger(label: "test"))
        guard case .random(.bursty(let calm, let burst, let calmMs, let burstMs)) = orders.source else {
            Issue.record("orders are not bursty: \(orders.source)")
            return
        }
        #expect(abs((calm * calmMs + burst * burstMs) / (calmMs + burstMs) - 10) < 1e-9)
        #expect(abs(burst / calm - 10) < 1e-9)
    }

    @Test func `the sample file of orders replays`() throws {
        let flags = ["fleet.replay": SampleFiles.path("orders.csv"), "agent.speed": "10"]
        let orders = try OrderGeneratorConfiguration(
            settings(OrderGeneratorAgent.self, flags: flags), logger: Logger(label: "test"))
        guard case .replay(let recorded, let speed, let repeats) = orders.source else {
            Issue.record("orders are not replayed: \(orders.source)")
            return
        }
        #expect(recorded.isEmpty && speed == 10 && !repeats)
        let contents = try orders.file?.orders(over: .rome, rules: FleetSettings(), weights: .marketplace, seed: 1)
        #expect(contents?.orders.count ?? 0 > 100 && contents?.skipped == 0)
    }

    @Test func `a file that is not there is a matter of configuration`() throws {
        let settings = try settings(OrderGeneratorAgent.self, flags: ["fleet.replay": "/nonexistent.csv"])
        let error = #expect(throws: ConfigurationError.self) {
            try OrderGeneratorConfiguration(settings, logger: Logger(label: "test"))
        }
        #expect("\(String(describing: error))".contains("/nonexistent.csv"))
    }
}
