import Gateway
import Logging
import Membership
import NodeCore
import NodeShell
import NodeStorage
import Settings
import StormoClient
import Testing
import Wire
import WireTransport

@testable import Stormo

/// From settings to what the services take.
@Suite struct CompositionTests {
    private static let threeSeeds = "127.0.0.1:1,127.0.0.1:2,127.0.0.1:3"

    private func settings(
        _ definitions: [SettingDefinition], flags: [String: String] = [:], environment: [String: String] = [:]
    ) throws -> ResolvedSettings {
        try ResolvedSettings(
            definitions, catalogue: SettingCatalogue.all, flags: flags, environment: environment)
    }

    private func node(
        _ flags: [String: String] = [:], environment: [String: String] = [:], secret: [UInt8]? = nil
    ) throws -> NodeConfiguration {
        let given = ["node.name": "n1", "node.data": "/data", "seeds": Self.threeSeeds].merging(flags) { $1 }
        return try NodeConfiguration(
            settings(NodeCommand.Scope.definitions, flags: given, environment: environment),
            credentials: Credentials(secret: secret ?? []))
    }

    private func problem(_ body: () throws -> some Any) -> String {
        do {
            _ = try body()
            return "nothing was wrong"
        } catch { return "\(error)" }
    }

    private var client: StormoClient {
        StormoClient(
            configuration: ClientConfiguration(
                seeds: ["127.0.0.1:1"], clusterName: "c", credentials: Credentials(secret: []), role: .tool, name: "t"),
            logger: Logger(label: "test"))
    }

    @Test func `an instance number yields a name, ports and a directory of its own`() throws {
        let host = ["node.listen": "127.0.0.1:7400", "node.advertise": "[::1]:7500", "node.data": "/srv/stormo/"]
        func instance(_ number: Int, _ flags: [String: String] = [:]) throws -> NodeConfiguration {
            try node(host.merging(flags) { $1 }.merging(["node.instance": "\(number)"]) { $1 })
        }
        let (first, third) = (try instance(1), try instance(3))
        #expect([first.name, first.listen, first.advertise] == ["n1", "127.0.0.1:7400", "[::1]:7500"])
        #expect(first.storage.directory == (try node(host)).storage.directory)
        #expect([third.name, third.listen, third.advertise] == ["n1@3", "127.0.0.1:7402", "[::1]:7502"])
        #expect(third.storage.directory == "/srv/stormo-3")
        #expect(problem { try instance(2, ["node.name": "n1@2"]) }.contains("has a number already"))
        #expect(problem { try instance(2, ["node.listen": "127.0.0.1:65535"]) }.contains("port 65536"))
        let long = String(repeating: "n", count: 254)
        #expect(problem { try instance(2, ["node.name": long]) }.contains("longer than 255 bytes"))
        #expect(problem { try instance(65) }.contains("from 1 to 64"))
    }

    @Test func `a given setting overrides its share of the memory`() throws {
        let node = try node(["node.memory": "256MiB", "node.cache-bytes": "64MiB"])
        #expect(node.storage.cacheBytesMax == 64 << 20 && node.storage.memtableBytesMax == 16 << 20)
        #expect(node.core.memory.scanBytesMax == 16 << 20 && node.core.backlogBytesMax == 16 << 20)
    }

    @Test func `a node's defaults are those of its layers`() throws {
        let node = try node()
        let core = CoreLimits()
        let membership = MembershipConfiguration()
        let storage = StorageConfiguration(directory: "/data")
        #expect(node.core.replicationFactor == core.replicationFactor)
        #expect(node.core.virtualNodes == core.virtualNodes)
        #expect(node.core.operationTimeoutMs == core.operationTimeoutMs)
        #expect(node.core.clockDriftMaxMs == core.clockDriftMaxMs)
        #expect(node.core.operationAgeMaxMs == core.operationAgeMaxMs)
        #expect(node.core.partitions.inSyncTimeoutMs == core.partitions.inSyncTimeoutMs)
        #expect(
            node.core.coordinator.roundTimeoutMs == core.coordinator.roundTimeoutMs
                && node.core.coordinator.readHedgeMs == core.coordinator.readHedgeMs)
        #expect(
            node.core.operationsMax == core.operationsMax && node.core.watches.watchesMax == core.watches.watchesMax)
        #expect(node.core.memory == core.memory && node.storage.sqliteCacheBytes == storage.sqliteCacheBytes)
        #expect(node.core.backlogBytesMax == core.backlogBytesMax && node.core.graceMs == core.graceMs)
        #expect(
            node.core.repair.hintBytesMax == core.repair.hintBytesMax
                && node.core.repair.hintAgeMaxMs == core.repair.hintAgeMaxMs)
        #expect(
            node.core.repair.hintsPerSecond == core.repair.hintsPerSecond
                && node.core.repair.repairIntervalMs == core.repair.repairIntervalMs)
        #expect(
            node.core.repair.repairBytesPerSecond == core.repair.repairBytesPerSecond
                && node.core.replica.copyBytesPerSecond == core.replica.copyBytesPerSecond
                && node.core.replica.copyKeysPerSecond == core.replica.copyKeysPerSecond
                && node.core.partitions.catchUpBytesPerSecond == core.partitions.catchUpBytesPerSecond)
        #expect(node.core.partitions.producerAgeMaxMs == core.partitions.producerAgeMaxMs)
        #expect(
            node.core.partitions.compactionBytesPerSecond == core.partitions.compactionBytesPerSecond
                && node.core.partitions.compactionBytesMin == core.partitions.compactionBytesMin
                && node.core.partitions.compactionDirtyPercent == core.partitions.compactionDirtyPercent
                && node.core.partitions.compactionKeyBytesMax == core.partitions.compactionKeyBytesMax
                && node.core.partitions.deletionMarkerAgeMs == core.partitions.deletionMarkerAgeMs)
        let shell = NodeConfiguration(
            name: "n", clusterName: "c", credentials: Credentials(secret: []), listen: "l", seeds: [],
            dataDirectory: "/data")
        #expect(node.drainTimeoutMs == shell.drainTimeoutMs && node.clientsLeaveMs == shell.clientsLeaveMs)
        #expect(node.refusedTimeoutMs == shell.refusedTimeoutMs)
        #expect(node.membership == membership)
        #expect(node.storage == storage)
    }

    @Test func `the source systems' names reach a node`() throws {
        let node = try node(
            environment: ["REPLICATION_FACTOR": "2", "VIRTUAL_NODES": "128", "MAX_CACHE_ITEMS": "0"])
        #expect(node.core.replicationFactor == 2)
        #expect(node.core.virtualNodes == 128)
        #expect(node.storage.cacheItemsMax == 0)
    }

    @Test func `a node needs name, data and seeds`() throws {
        let answer = problem {
            try NodeConfiguration(settings(NodeCommand.Scope.definitions), credentials: Credentials(secret: []))
        }
        #expect(answer.contains("is needed: give --"))
    }

    @Test func `half of the seeds cannot found a cluster`() throws {
        #expect(
            problem { try node(["node.listen": "127.0.0.1:1", "node.bootstrap-expect": "1"]) }.contains(
                "expected more than half of the seeds, 2 to 3"))
        let seed = ["node.listen": "127.0.0.1:1"]
        #expect(problem { try node(seed.merging(["node.bootstrap-expect": "4"]) { $1 }) }.contains("2 to 3"))
        #expect(try node(seed.merging(["node.bootstrap-expect": "2"]) { $1 }).core.bootstrapExpect == 2)
        // Who is none of the seeds only joins, whatever it expects.
        #expect(try node(["seeds": "127.0.0.1:1"]).seeds == ["127.0.0.1:1"])
    }

    @Test func `a node that listens everywhere needs a secret and an address to advertise`() throws {
        let everywhere = ["node.listen": "0.0.0.0:7400"]
        #expect(problem { try node(everywhere) }.contains("needs a cluster secret"))
        let secret = [UInt8](repeating: 1, count: 16)
        #expect(problem { try node(everywhere, secret: secret) }.contains("without TLS"))
        let insecure = everywhere.merging(["insecure": "true"]) { $1 }
        #expect(problem { try node(insecure, secret: secret) }.contains("with --advertise"))
        let answer = try node(insecure.merging(["node.advertise": "192.0.2.1:7400"]) { $1 }, secret: secret)
        #expect(answer.advertise == "192.0.2.1:7400")
        #expect(answer.credentials.current.secrets == [secret])
    }

    @Test func `what an operator sets reaches the core`() throws {
        let node = try node([
            "node.repair-interval": "0", "node.grace": "2h", "node.hint-age-max": "1h", "node.hint-bytes-max": "1MiB",
            "node.copy-bytes-per-second": "1MiB", "node.copy-keys-per-second": "500", "node.clients-leave": "0",
            "node.drain": "5s",
        ])
        #expect(
            node.core.repair.repairIntervalMs == 0 && node.core.graceMs == 7_200_000
                && node.core.repair.hintAgeMaxMs == 3_600_000)
        #expect(node.core.repair.hintBytesMax == 1 << 20 && node.core.replica.copyBytesPerSecond == 1 << 20)
        #expect(node.core.replica.copyKeysPerSecond == 500)
        #expect(node.clientsLeaveMs == 0 && node.drainTimeoutMs == 5_000)
    }

    @Test(
        arguments: [
            (["node.probe-timeout": "1s"], "node.probe-timeout (1s) is longer than node.probe-interval (200ms)"),
            (["node.round-timeout": "3s"], "node.round-timeout (3s) is longer than node.operation-timeout (2s)"),
            (["node.read-hedge": "500ms"], "node.read-hedge (500ms) is longer than node.round-timeout (400ms)"),
            (
                ["node.operation-age-max": "1s", "node.clock-drift-max": "1s"],
                "node.operation-age-max (1s) is not longer than node.clock-drift-max (1s)"
            ),
            (["node.grace": "1m", "node.hint-age-max": "1s"], "node.grace (1m) is not longer than"),
            (["node.grace": "1h"], "node.hint-age-max (3h) is longer than what node.grace leaves"),
            (["node.drain": "10s"], "node.drain (10s) is not shorter than shutdown-grace (10s)"),
            (["node.clients-leave": "3s"], "node.clients-leave (3s) is longer than node.drain (2s)"),
        ] as [([String: String], String)])
    func `times that contradict each other are refused with both named`(_ given: [String: String], _ reason: String) {
        let answer = problem { try node(given) }
        #expect(answer.contains(reason), "\(answer)")
        #expect(answer.contains("make it"), "\(answer)")
    }

    @Test func `a gateway's defaults are those of its layer`() throws {
        let gateway = try GatewayConfiguration(
            settings(GatewayCommand.Scope.definitions), credentials: Credentials(secret: []), browsers: nil)
        let defaults = GatewayConfiguration()
        #expect(gateway.host == defaults.host && gateway.port == defaults.port && gateway.name == defaults.name)
        #expect(gateway.users.isEmpty && gateway.adminToken == nil)
        #expect(gateway.tokenLifetimeSeconds == defaults.tokenLifetimeSeconds)
        #expect(gateway.drainMs == defaults.drainMs)
        #expect(
            gateway.leafletDirectory == defaults.leafletDirectory && gateway.chartDirectory == defaults.chartDirectory)
        #expect(gateway.limits == defaults.limits)
    }

    @Test func `the source systems' names reach a gateway`() throws {
        let environment = [
            "ADMIN_TOKEN": "a long token", "ADMIN_USER": "root", "ADMIN_PASS": "open, sesame!",
        ]
        let gateway = try GatewayConfiguration(
            settings(GatewayCommand.Scope.definitions, environment: environment), credentials: Credentials(secret: []),
            browsers: nil)
        #expect(gateway.adminToken == "a long token")
        #expect(gateway.users.map(\.name) == ["root"])
        #expect(gateway.users.first?.role == .admin)
        #expect(gateway.users.first?.password.matches("open, sesame!") == true)
        #expect(gateway.users.first?.password.matches("open, barley!") == false)
    }

    @Test(arguments: ["1234", "eleven char"]) func `no gateway takes a short password`(password: String) throws {
        let settings = try settings(GatewayCommand.Scope.definitions, environment: ["ADMIN_PASS": password])
        #expect(throws: ConfigurationError.self) {
            try GatewayConfiguration(settings, credentials: Credentials(secret: []), browsers: nil)
        }
    }
}
