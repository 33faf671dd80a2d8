import ApplicationKit
import ApplicationTestKit
import EnergyGuardRules
import Logging
import Synchronization
import Testing

@testable import EnergyGuard

/// The MQTT agent between a real broker and a cluster in memory.
@Suite struct MQTTSubscriberTests {
    /// The readings topic. It can stall, as a cluster without a quorum does.
    private final class Topic: Sendable {
        let state = Mutex((readings: [Reading](), isStalled: false, attempts: 0))
        var registers: [Double?] { state.withLock { $0.readings.map(\.kwh) } }

        func publish(_ readings: [Reading]) async throws {
            state.withLock { $0.attempts += 1 }
            while state.withLock({ $0.isStalled }) { try await Task.sleep(for: .milliseconds(10)) }
            state.withLock { $0.readings += readings }
        }
    }

    private let store = DeviceStore(
        cluster: MemoryCluster(), logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() })
    private let topic = Topic()
    private let broker: TestBroker

    init() async throws {
        broker = try TestBroker()
        try await store.assign("tasmota:a", to: 1)
    }

    /// Runs an agent for as long as `body` takes.
    private func withAgent(
        scheme: String = "mqtt", _ change: (inout BrokerConfiguration) -> Void = { _ in },
        during body: () async throws -> Void
    ) async throws {
        var configuration = BrokerConfiguration(url: try #require(BrokerURL("\(scheme)://127.0.0.1:\(broker.port)")))
        (configuration.pausesMs, configuration.leaseMs) = (20...100, 1_200)
        change(&configuration)
        let subscriber = MQTTSubscriber(
            configuration, library: try Mosquitto.shared.get(), zone: .utc, cluster: store.cluster,
            name: "agent-\(Int.random(in: 0...999_999))", logger: store.logger, publish: topic.publish)
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { try await subscriber.run() }
            defer { group.cancelAll() }
            try await body()
        }
    }

    private func subscribed() async throws {
        try await waitUntil("subscribed") { broker.log.contains("SUBACK to stormo") }
    }

    private func problem(containing text: String) async throws {
        try await waitUntil("the status says \(text)") {
            try await store.brokers().first?.problem?.contains(text) == true
        }
    }

    private func send(kwh: Int) throws {
        try broker.publish("tele/a/SENSOR", #"{"ENERGY":{"Total":\#(kwh),"Power":1}}"#)
    }

    @Test(.needsBroker) func aMessageIsAcknowledgedOnlyAfterItsReadingIsStored() async throws {
        try await broker.start()
        topic.state.withLock { $0.isStalled = true }
        try await withAgent {
            try await subscribed()
            try send(kwh: 1)
            try await waitUntil("the agent has the message") { topic.state.withLock { $0.attempts == 1 } }
        }
        try await waitUntil("the agent has gone") { broker.log.contains("stormo closed its connection") }
        #expect(!broker.log.contains("PUBACK from stormo"))
        try send(kwh: 2)
        topic.state.withLock { $0.isStalled = false }
        try await withAgent {
            try await waitUntil("both are acknowledged") { broker.log.ranges(of: "PUBACK from stormo").count == 2 }
            #expect(topic.registers == [1, 2])
        }
    }

    @Test(.needsBroker) func theAgentWaitsForItsBrokerAndReconnects() async throws {
        try await withAgent {
            try await problem(containing: "Connection refused")
            for kwh in 1...2 {
                try await broker.start()
                try await subscribed()
                try broker.publish("tele/a/SENSOR", String(repeating: "x", count: 100_000))
                try broker.publish("shellies/new/relay/0/power", "7")
                try send(kwh: kwh)
                try await waitUntil("the reading is stored") { topic.registers.count == kwh }
                broker.stop()
            }
        }
        #expect(try await store.states()["shelly:new:0"]?.lastKnown?.kw == 0.007)
    }

    @Test(.needsBroker) func aSecondAgentStandsBy() async throws {
        try await broker.start()
        try await withAgent {
            try await subscribed()
            try await withAgent {
                try send(kwh: 1)
                try await waitUntil("the status is stored") { try await store.brokers().first?.connected == true }
            }
            #expect(broker.log.ranges(of: " as stormo ").count == 1)
        }
        try send(kwh: 2)
        try await withAgent { try await waitUntil("the next agent goes on") { topic.registers.last == 2 } }
    }

    @Test(.needsBroker) func tlsVerifiesTheBrokerAndTheBrokerTheUser() async throws {
        for name in ["broker", "other"] {
            try broker.run(
                "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=\(name) -keyout \(name).key -out \(name).pem -addext subjectAltName=IP:127.0.0.1"
                    .split(separator: " ").map(String.init))
        }
        try broker.run(["mosquitto_passwd", "-b", "-c", "users", "meters", "right"])
        try await broker.start([
            "certfile broker.pem", "keyfile broker.key", "password_file users", "cafile other.pem",
            "require_certificate true",
        ])
        try broker.publish(
            "tele/a/SENSOR", #"{"Time":"2024-05-19T12:00:00","ENERGY":{"Total":5}}"#, "-r", "-u", "meters", "-P",
            "right",
            "--cafile", "broker.pem", "--cert", "other.pem", "--key", "other.key")
        func login(trusting name: String, _ password: String) -> (inout BrokerConfiguration) -> Void {
            { [directory = broker.directory] in
                ($0.authoritiesPath, $0.user, $0.password) = ("\(directory)/\(name).pem", "meters", password)
                ($0.certificatePath, $0.keyPath) = ("\(directory)/other.pem", "\(directory)/other.key")
            }
        }
        try await withAgent(scheme: "mqtts", login(trusting: "other", "right")) {
            try await problem(containing: "verify failed")
        }
        try await withAgent(scheme: "mqtts", login(trusting: "broker", "wrong")) {
            try await problem(containing: "not authorised")
        }
        #expect(topic.registers.isEmpty)
        try await withAgent(scheme: "mqtts", login(trusting: "broker", "right")) {
            try await waitUntil("the retained reading is stored") { topic.registers == [5] }
        }
    }

    @Test func aMissingLibraryNamesItsPackage() {
        #expect { try Mosquitto(file: "libmissing.so.1") } throws: {
            "\($0)".contains("install the package libmosquitto1")
        }
    }

    @Test func addressesAndFiltersAreChecked() {
        let urls = [
            "mqtt://b", "mqtts://b/", "mqtt://[::1]:9", "b:1883", "mqtt://u:p@b", "mqtt://b/x", "mqtt://", "mqtt://b:0",
        ]
        #expect(
            urls.compactMap { BrokerURL($0)?.description } == ["mqtt://b:1883", "mqtts://b:8883", "mqtt://[::1]:9"])
        #expect(["#", "a/+/b", "a/#/b", "a+", ""].filter(BrokerConfiguration.isTopicFilter) == ["#", "a/+/b"])
    }
}
