import ApplicationKit
import EnergyGuardRules
import Glibc
import ServiceLifecycle
import Settings
import StormoClient

/// `stormo agent mqtt`.
enum MQTTAgent: OptionalAgent {
    static let name = "mqtt"
    static let summary = "Subscribe to an MQTT broker, and publish the readings of its meters."
    static let settings = EnergyGuardSettings.shared + ownSettings
    static let ownSettings = [
        broker.definition, topics.definition, clientID.definition, user.definition, password.definition,
        authorities.definition, certificate.definition, key.definition,
    ]
    static let enablingSetting = broker.definition

    private static let broker = Setting.text(
        .energy, "mqtt-broker", "MQTT broker to subscribe to: mqtt://HOST[:PORT], or mqtts://HOST[:PORT] for TLS.")
    private static let topics = Setting<[String]>.list(
        .energy, "mqtt-topics", default: "#", of: "topic filters", countMax: 100, "MQTT topics to subscribe to."
    ) { BrokerConfiguration.isTopicFilter($0) ? $0 : nil }
    private static let clientID = Setting.text(
        .energy, "mqtt-client-id", default: "stormo", bytesMax: 100,
        "Name of the MQTT session, in which the broker queues messages while the agent is away. Two clusters need different names."
    )
    private static let user = Setting.text(.energy, "mqtt-user", "User name at the MQTT broker.")
    private static let password = Setting.text(
        .energy, "mqtt-password", channels: .secret, "Password at the MQTT broker.")
    private static let authorities = Setting.path(
        .energy, "mqtt-ca",
        "File with the certificate authorities (PEM) that verify the MQTT broker. Default: those of the system.")
    private static let certificate = Setting.path(
        .energy, "mqtt-cert", "File with a client certificate (PEM), for an MQTT broker that requires one.")
    private static let key = Setting.path(.energy, "mqtt-key", "File with the unencrypted key (PEM) of --mqtt-cert.")

    static func service(_ context: AgentContext) throws(ConfigurationError) -> any Service {
        let configuration = try configuration(context.settings)
        let library: Mosquitto
        do { library = try Mosquitto.shared.get() } catch { throw .refused(error.description) }
        let energy = try EnergyStore(context.settings, client: context.client, logger: context.logger)
        return try ZonedService(energy, context, storesSetting: false) { zoned in
            // The agent's own setting is the zone of its devices.
            let zone = energy.settings.zone ?? zoned.settings.rules.baseline.zone
            let subscriber = subscriber(configuration, library, zone: zone, energy, context)
            return (subscriber, { subscriber.statistics })
        }
    }

    private static func subscriber(
        _ configuration: BrokerConfiguration, _ library: Mosquitto, zone: CivilZone, _ energy: EnergyStore,
        _ context: AgentContext
    ) -> MQTTSubscriber<StormoClient> {
        MQTTSubscriber(
            configuration, library: library, zone: zone, cluster: context.client,
            name: context.name, logger: context.logger
        ) { readings in
            // The agent may start before any other, or the topic may have been deleted.
            try await untilReachable(pausesMs: energy.settings.pausesMs, context.logger) { () throws(ClientError) in
                do throws(ClientError) { try await energy.publish(readings) } catch {
                    try await energy.makeTopics()
                    try await energy.publish(readings)
                }
            }
        }
    }

    /// Reads the settings, and refuses those that contradict each other.
    static func configuration(_ settings: ResolvedSettings) throws(ConfigurationError) -> BrokerConfiguration {
        // The text is not repeated in the error, because it may hold a password.
        guard let url = try settings.optional(broker).flatMap(BrokerURL.init) else {
            throw .refused(
                "energy.mqtt-broker: expected mqtt://HOST[:PORT] or mqtts://HOST[:PORT], without a user or a path")
        }
        var configuration = BrokerConfiguration(url: url)
        configuration.topics = try settings.value(topics)
        configuration.clientID = try settings.value(clientID)
        configuration.user = try settings.optional(user)
        configuration.password = try settings.optional(password)
        func readablePath(_ setting: Setting<String>) throws(ConfigurationError) -> String? {
            guard let path = try settings.optional(setting) else { return nil }
            guard url.usesTLS else { throw .refused("\(setting.definition.key) needs a broker with mqtts://") }
            guard access(path, R_OK) == 0 else {
                throw .refused("\(setting.definition.key): cannot read \(path): \(String(cString: strerror(errno)))")
            }
            return path
        }
        configuration.authoritiesPath = try readablePath(authorities)
        configuration.certificatePath = try readablePath(certificate)
        configuration.keyPath = try readablePath(key)
        guard (configuration.certificatePath == nil) == (configuration.keyPath == nil) else {
            throw .refused("energy.mqtt-cert and energy.mqtt-key must be given together")
        }
        guard configuration.password == nil || configuration.user != nil else {
            throw .refused("energy.mqtt-password needs energy.mqtt-user")
        }
        return configuration
    }
}
