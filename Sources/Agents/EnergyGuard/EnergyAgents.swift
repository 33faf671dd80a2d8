import ApplicationKit
import Gateway
import ServiceLifecycle
import Settings

/// `stormo agent ingestor`.
enum IngestorAgent: Agent {
    static let name = "ingestor"
    static let summary = "Write readings into each floor's latest and history."
    static let settings = EnergyGuardSettings.shared + EnergyGuardSettings.ingestor

    static func service(_ context: AgentContext) throws(ConfigurationError) -> any Service {
        let ingestor = try Ingestor(context.settings, client: context.client, logger: context.logger)
        context.statistics.add { ingestor.statistics }
        return ingestor
    }
}

/// `stormo agent detector`.
enum DetectorAgent: Agent {
    static let name = "detector"
    static let summary = "Evaluate readings, raise alerts, and send them to webhooks."
    static let settings = EnergyGuardSettings.shared + EnergyGuardSettings.detector

    static func service(_ context: AgentContext) throws(ConfigurationError) -> any Service {
        let detector = try Detector(context.settings, client: context.client, logger: context.logger)
        context.statistics.add { detector.statistics }
        guard let sender = try WebhookSender(context.settings, client: context.client, logger: context.logger) else {
            return detector
        }
        return ServiceGroup(services: [detector, sender], logger: context.logger.forServiceGroup)
    }
}

/// `stormo agent sensor-sim`.
enum SensorSimulatorAgent: Agent {
    static let name = "sensor-sim"
    static let summary = "Publish the readings of meters: synthetic ones, or those of a file."
    static let settings = EnergyGuardSettings.shared + EnergyGuardSettings.sensorSim

    static func service(_ context: AgentContext) throws(ConfigurationError) -> any Service {
        try SensorSimulator(context.settings, client: context.client, logger: context.logger)
    }
}
