import ApplicationKit
import ApplicationTestKit
import DroneDispatchRules
import Logging
import Settings
import StormoClient
import Testing
import Wire
import WireTransport

@testable import DroneDispatch

@Suite(.timeLimit(.minutes(2))) struct FleetMetricsTests {
    private let logger = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }

    @Test(arguments: [
        ("dispatcher", "dispatcher_rolled_back_total"), ("drone-sim", "drone_sim_ticks_late_total"),
        ("order-gen", "order_gen_placed_total"),
    ])
    func `each agent exports its counters with help texts`(name: String, metric: String) throws {
        let agent = try #require(DroneDispatchApplication.agents.first { $0.name == name })
        let definitions = AgentSettings.all + agent.settings
        let settings = try ResolvedSettings(definitions, catalogue: definitions, flags: [:], environment: [:])
        let configuration = ClientConfiguration(
            seeds: [], clusterName: "c", credentials: Credentials(secret: []), role: .agent, name: name)
        let client = StormoClient(configuration: configuration, logger: logger)
        let context = AgentContext(name: name, settings: settings, client: client, logger: logger)
        _ = try agent.service(context)

        let statistics = context.statistics.present
        #expect(statistics.contains { $0.name == metric })
        #expect(Set(statistics.map(\.name)).count == statistics.count)
        #expect(Set(statistics.map(\.help)).count == statistics.count)
        for statistic in statistics { #expect(statistic.value == 0 && statistic.help.hasSuffix("."), "\(statistic)") }
    }

    @Test func `the metrics follow the agents' work`() async throws {
        let (fleet, cluster) = (FleetAgentTests(), MemoryCluster())
        let dispatcher = fleet.dispatcher(cluster, "dispatcher-1")
        let simulator = fleet.simulator(cluster, "sim-1", drones: 8)
        let work = Task {
            await withDiscardingTaskGroup { group in
                group.addTask { await dispatcher.run() }
                group.addTask { await simulator.run() }
            }
        }
        func value(_ name: String) -> Int {
            (dispatcher.statistics + simulator.statistics).first { $0.name == name }?.value ?? -1
        }
        for demand in fleet.demands(3, seed: 21) {
            _ = try await fleet.store(cluster, "gateway").createDelivery(demand)
        }
        #expect(await eventually { value("dispatcher_assigned_total") >= 3 && value("drone_sim_moved_total") > 0 })
        #expect(await eventually { value("dispatcher_leading") == 1 && value("drone_sim_drones") == 8 })
        #expect(value("drone_sim_registered_total") == 8 && value("dispatcher_takeovers_total") >= 1)
        work.cancel()
        await work.value
        #expect(value("dispatcher_leading") == 0)
    }
}
