import ApplicationKit
import EnergyGuardRules
import Logging
import SampleData
import Settings
import StormoClient
import Testing
import Wire
import WireTransport

@testable import EnergyGuard

/// From settings to what the agents take.
@Suite struct EnergySettingsTests {
    private let client = StormoClient(
        configuration: ClientConfiguration(
            seeds: ["127.0.0.1:1"], clusterName: "c", credentials: Credentials(secret: []), role: .agent, name: "a"),
        logger: Logger(label: "test"))

    private func settings<Kind: Agent>(
        _ agent: Kind.Type, flags: [String: String] = [:], environment: [String: String] = [:]
    ) throws -> ResolvedSettings {
        let definitions = AgentSettings.all + Kind.settings
        return try ResolvedSettings(definitions, catalogue: definitions, flags: flags, environment: environment)
    }

    @Test func `the source systems' names reach the energy agents`() throws {
        let shared = try EnergyAgentSettings(
            settings(
                DetectorAgent.self, environment: ["NOTIFY_BUFFER_SIZE": "50", "NOTIFY_SUPPRESS_SECS": "90"]))
        #expect(shared.notificationsMax == 50)
        #expect(shared.rules.notifications.suppressMs == 90_000)
        let cooldown = try settings(DetectorAgent.self, environment: ["EDGE_COOLDOWN_SECS": "45"])
        #expect(try cooldown.value(DetectorAgent.cooldown) == 45_000)
        let defaults = try EnergyAgentSettings(settings(DetectorAgent.self))
        #expect(defaults.notificationsMax == EnergyAgentSettings().notificationsMax)
        #expect(defaults.rules.notifications.suppressMs == EnergyAgentSettings().rules.notifications.suppressMs)
        #expect(defaults.historyTTLMs == EnergyAgentSettings().historyTTLMs)
    }

    @Test func `floors are numbers and ranges`() throws {
        func floors(_ text: String) throws -> [Int]? {
            try settings(SensorSimulatorAgent.self, flags: ["energy.floors": text]).optional(
                SensorSimulatorAgent.floors)
        }
        #expect(try floors("1-3, 7") == [1, 2, 3, 7])
        #expect(try floors("0-99999")?.count == 100_000)
        for text in ["", "3-1", "1,1", "1-3,2", "-1", "a", "1-2-3", "0-1000001", "1,,2"] {
            let error = #expect(throws: ConfigurationError.self, "\(text)") { try floors(text) }
            #expect("\(String(describing: error))".contains("expected floors from 0 to 1000000"), "\(text)")
        }
    }

    @Test func `the sample file of a meter replays`() throws {
        let settings = try settings(
            SensorSimulatorAgent.self, flags: ["energy.replay": SampleFiles.path("meter.csv")])
        #expect(throws: Never.self) {
            try SensorSimulatorAgent.service(
                AgentContext(name: "a", settings: settings, client: client, logger: Logger(label: "test")))
        }
    }

    @Test func `a file that is not there is a matter of configuration`() throws {
        let settings = try settings(SensorSimulatorAgent.self, flags: ["energy.replay": "/nonexistent.csv"])
        let error = #expect(throws: ConfigurationError.self) {
            try SensorSimulatorAgent.service(
                AgentContext(name: "a", settings: settings, client: client, logger: Logger(label: "test")))
        }
        #expect("\(String(describing: error))".contains("/nonexistent.csv"))
    }
}
