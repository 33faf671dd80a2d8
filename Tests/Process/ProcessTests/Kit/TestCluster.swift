import Glibc
import Logging
import StormoClient
import Synchronization
import Wire
import WireTransport

@testable import Commands
@testable import Stormo

/// Where and how a node of a test runs.
struct NodePlace: Sendable {
    /// The address it listens on, without the port.
    var address = "127.0.0.1"
    /// Its port.
    var port = 0
    /// The command that becomes the node, as in `StormoProcess`.
    var launcher: [String] = []
    /// Its data directory; nil for one of the cluster's.
    var data: String?
    /// Variables of its environment.
    var environment: [String: String] = [:]
    /// Arguments beside the usual ones.
    var arguments: [String] = []
    /// The seeds that it is given; nil for where the initial members are now.
    var seeds: [String]?
    /// Its name; nil for n1, n2 and so on.
    var name: String?

    /// Places on loopback, each with a free port.
    static func loopback(_ count: Int) throws -> [NodePlace] {
        try FreePorts.take(count).map { NodePlace(port: $0) }
    }

    /// Places on the hosts of a network of their own, in order.
    static func hosts(of network: VirtualNetwork) -> [NodePlace] {
        network.hosts.enumerated().map { index, host in
            NodePlace(address: network.address(index + 1), port: 7_400, launcher: host.launcher)
        }
    }
}

/// Node processes that form a cluster, with clients to ask them.
final class TestCluster: Sendable {
    /// Where everything is.
    let directory: TestDirectory
    /// Where each node runs; what is changed counts from its next start.
    let places: Mutex<[NodePlace]>
    private let name: String
    private let initialMembers: Int
    private let processes: Mutex<[StormoProcess?]>
    private let gateways = Mutex<[StormoProcess]>([])
    private let clients = Mutex<[(client: StormoClient, running: Task<Void, any Error>)]>([])

    /// The cluster secret, which nodes need that listen elsewhere than on loopback.
    private let secret: String?
    /// What this process shows the nodes.
    private let credentials: Credentials

    private init(
        _ places: [NodePlace], name: String = "stormo", initialMembers: Int?, credentials: Credentials?,
        in directory: TestDirectory
    ) {
        self.name = name
        self.directory = directory
        self.places = Mutex(places)
        self.initialMembers = initialMembers ?? places.count
        secret = places.allSatisfy { $0.address.hasPrefix("127.") } ? nil : "the secret of these tests"
        self.credentials = credentials ?? Credentials(secret: Array((secret ?? "").utf8))
        processes = Mutex(Array(repeating: nil, count: places.count))
    }

    /// Starts a cluster on loopback, hands it to `body` with a client that is ready, and ends it however `body` ends.
    static func with(nodes: Int = 3, _ body: (TestCluster, StormoClient) async throws -> Void) async throws {
        try await with(NodePlace.loopback(nodes), in: TestDirectory(), body)
    }

    /// Starts a cluster of nodes at the places given. The first `initial members` of them (all when nil) found it; the others
    /// are started by the test and have no keys before they are added. `credentials` are this process's, when not only a secret.
    static func with(
        _ places: [NodePlace], initialMembers: Int? = nil, credentials: Credentials? = nil, in directory: TestDirectory,
        _ body: (TestCluster, StormoClient) async throws -> Void
    ) async throws {
        let cluster = TestCluster(places, initialMembers: initialMembers, credentials: credentials, in: directory)
        defer { cluster.end() }
        for index in 0..<cluster.initialMembers { try cluster.start(index) }
        try await body(cluster, try await cluster.client())
    }

    /// Hands a cluster that others have started to `body`, with a client that is ready.
    static func observe(
        _ name: String, seeds: [String], credentials: Credentials, in directory: TestDirectory,
        _ body: (TestCluster, StormoClient) async throws -> Void
    ) async throws {
        let places = try seeds.map { text in
            let address = try HostPort(text)
            return NodePlace(address: address.host, port: address.port)
        }
        let cluster = TestCluster(
            places, name: name, initialMembers: nil, credentials: credentials, in: directory)
        defer { cluster.end() }
        try await body(cluster, try await cluster.client())
    }

    private func end() {
        for client in clients.withLock({ $0 }) { client.running.cancel() }
        for process in running + gateways.withLock({ $0 }) { process.signal(SIGKILL) }
    }

    /// Each node's port.
    var ports: [Int] { places.withLock { $0.map(\.port) } }

    /// `host:port` of each initial member.
    var seeds: [String] { (0..<initialMembers).map(address) }

    /// A node's name in the cluster.
    func nodeName(_ index: Int) -> String { places.withLock { $0[index].name } ?? "n\(index + 1)" }

    private func address(_ index: Int) -> String {
        places.withLock { "\($0[index].address):\($0[index].port)" }
    }

    /// Where a node's data is, as the node sees it.
    func data(_ index: Int) -> String { places.withLock { $0[index].data } ?? "\(directory.path)/n\(index + 1)" }

    private var environment: [String: String] {
        secret.map { ["STORMO_SECRET": $0, "STORMO_INSECURE": "true"] } ?? [:]
    }

    /// Arguments of a node.
    func arguments(_ index: Int) -> [String] {
        let place = places.withLock { $0[index] }
        return [
            "node", "--name", nodeName(index), "--listen", address(index), "--seeds",
            (place.seeds ?? seeds).joined(separator: ","), "--bootstrap-expect", "\(initialMembers)", "--data",
            data(index),
        ] + place.arguments
    }

    /// Starts a node that does not run; its output is appended to that of its previous runs.
    func start(_ index: Int) throws {
        let place = places.withLock { $0[index] }
        let process = try StormoProcess(
            "n\(index + 1)", arguments(index),
            environment: environment.merging(place.environment) { $1 },
            log: "\(directory.path)/n\(index + 1).log", launcher: place.launcher)
        processes.withLock { $0[index] = process }
    }

    /// Starts a gateway to the nodes. Callers need the token of `http(_:)`.
    func startGateway(_ place: NodePlace) throws -> StormoProcess {
        let gateway = try StormoProcess(
            "gateway",
            [
                "gateway", "--name", "gateway", "--listen", "\(place.address):\(place.port)", "--seeds",
                seeds.joined(separator: ","), "--drain", "0s",
            ] + place.arguments,
            environment: environment.merging(
                ["ADMIN_PASS": "correct horse battery", "ADMIN_TOKEN": Self.adminToken]
            ) { $1 }.merging(place.environment) { $1 },
            log: "\(directory.path)/gateway.log", launcher: place.launcher)
        gateways.withLock { $0.append(gateway) }
        return gateway
    }

    private static let adminToken = "the token of these tests"

    /// A caller of a gateway that `startGateway` has started.
    func http(_ place: NodePlace) -> HTTPCaller {
        HTTPCaller(
            host: place.address, port: place.port, headers: ["Authorization": "Bearer \(Self.adminToken)"])
    }

    /// Waits until a gateway serves.
    func waitUntilReady(_ gateway: StormoProcess, at place: NodePlace) async throws {
        try await eventually("\(gateway.name) is ready", [gateway] + running) {
            try await http(place).call("GET", "/ready").status == 200
        }
    }

    /// A node's present or last process.
    subscript(index: Int) -> StormoProcess {
        guard let process = processes.withLock({ $0[index] }) else {
            preconditionFailure("n\(index + 1) was never started")
        }
        return process
    }

    /// All nodes' present or last processes.
    var running: [StormoProcess] { processes.withLock { $0.compactMap { $0 } } }

    /// The nodes and every gateway that was started, whose logs explain a failure.
    var nodesAndGateways: [StormoProcess] { running + gateways.withLock { $0 } }

    /// A client that is ready and knows at first only the nodes named (all when none is).
    func client(seeds: [String]? = nil) async throws -> StormoClient {
        let client = connect(to: seeds ?? self.seeds)
        do { try await client.waitUntilReady(timeoutMs: 30_000) } catch {
            throw WaitedInVain(
                description: "no cluster: \(error)\n"
                    + running.map { "--- \($0.name) (\($0.state))\n\($0.logTail())" }.joined(separator: "\n"))
        }
        return client
    }

    /// A client that may not be ready, and knows at first only the nodes named. It bears with clocks that are
    /// `clockDriftMaxMs` ahead, and its leases last for `sessionLeaseMs` (as by default when nil).
    func connect(
        to seeds: [String], clockDriftMaxMs: UInt64? = nil, sessionLeaseMs: UInt64? = nil
    ) -> StormoClient {
        var configuration = ClientConfiguration(
            seeds: seeds, clusterName: name, credentials: credentials, role: .tool, name: "test")
        configuration.clockDriftMaxMs = clockDriftMaxMs ?? configuration.clockDriftMaxMs
        configuration.sessionLeaseMs = sessionLeaseMs ?? configuration.sessionLeaseMs
        let client = StormoClient(configuration: configuration, logger: Self.logger)
        clients.withLock { $0.append((client, Task { try await client.run() })) }
        return client
    }

    /// Cuts a client off for ever, like the end of its process: its connections close, and nothing more is sent.
    func disconnect(_ client: StormoClient) async {
        let task = clients.withLock { clients in clients.first { $0.client === client }?.running }
        task?.cancel()
        _ = await task?.result
    }

    /// For parts of the client that want to say what they do.
    static let logger = {
        var logger = Logger(label: "test")
        logger.logLevel = .critical
        return logger
    }()

    /// Runs a command of `stormo` against the cluster to its end.
    func command(_ arguments: String, within seconds: Double = 60) async throws -> (code: Int32, output: String) {
        try await runStormo(
            arguments.split(separator: " ").map(String.init) + ["--seeds", seeds.joined(separator: ",")],
            environment: environment, in: directory, within: seconds)
    }

    /// Waits until `stormo status` ends with a code, and with all of these texts in what it prints; gives that.
    @discardableResult
    func expectStatus(_ code: Int32, _ texts: String..., within seconds: Double = 30) async throws -> String {
        var status: (code: Int32, output: String) = (-1, "")
        do {
            try await eventually("status", within: seconds) {
                status = try await command("status")
                return status.code == code && texts.allSatisfy(status.output.contains)
            }
        } catch {
            throw WaitedInVain(
                description:
                    "expected exit code \(code) of status, with \(texts); found \(status.code)\n\(status.output)\n\(error)"
            )
        }
        return status.output
    }

    /// Waits until every partition has its replicas where they belong in the ring, and all in sync.
    func waitUntilPartitionsAreInSync(_ client: StormoClient, within seconds: Double = 60) async throws {
        try await eventually("all partitions are in their places and in sync", within: seconds, running) {
            let topics = try await client.topics()
            guard let ring = client.cluster?.ring else { return false }
            return PartitionMoves.left(topics, in: ring.layout).isEmpty
                && topics.allSatisfy { $0.partitions.allSatisfy { $0.inSync.count == $0.replicas.count } }
        }
    }

    /// Runs a line of shell in the test's directory, in which `stormo` is the command and knows the cluster. Gives the
    /// lines of its output, the last of them the exit code.
    func shell(_ line: String, within seconds: Double = 60) async throws -> [String] {
        let setting = "cd \(directory.path); export STORMO_SEEDS=\(seeds.joined(separator: ",")); set -o pipefail"
        return try await runCommand(
            ["/bin/bash", "-c", "\(setting); stormo() { \(StormoProcess.binary) \"$@\"; }; \(line); echo $?"],
            in: directory, within: seconds
        ).split(separator: "\n").map(String.init)
    }

    /// Waits until the ring is at rest with the nodes named (the initial members when nil), and all of them are alive.
    func waitUntilReady(_ client: StormoClient, nodes: [String]? = nil, within seconds: Double = 30) async throws {
        let names = Set(nodes ?? (0..<initialMembers).map(nodeName))
        try await eventually("\(names.sorted()) are the ring and alive", within: seconds, running) {
            guard let cluster = client.cluster, let ring = cluster.ring, ring.next == nil else { return false }
            let alive = Set(cluster.members.filter { $0.state == .alive }.map(\.identity.id))
            return Set(ring.members.map(\.name)) == names && ring.members.allSatisfy { alive.contains($0.id) }
        }
    }

    /// Waits until every node is connected to all others and knows them to be alive, by what each says itself; the time that
    /// it took.
    func waitUntilLinked(_ client: StormoClient, within seconds: Double = 30) async throws -> Duration {
        let start = ContinuousClock.now
        let count = UInt64(initialMembers)
        try await eventually("all nodes are connected to each other", within: seconds, running) {
            for index in 0..<initialMembers {
                guard try await statistic("peers_connected", of: index, by: client) == count - 1,
                    try await statistic("members_alive", of: index, by: client) == count
                else { return false }
            }
            return true
        }
        return ContinuousClock.now - start
    }

    /// A statistic of a node, as that node says; throws when the node cannot be asked or has no such statistic.
    func statistic(_ name: String, of index: Int, by client: StormoClient) async throws -> UInt64 {
        guard let node = client.cluster?.members.first(where: { $0.identity.name == nodeName(index) }) else {
            throw WaitedInVain(description: "nobody knows n\(index + 1)")
        }
        let items = try await client.statistics(of: node.identity.id).items
        guard let item = items.first(where: { $0.name == name }) else {
            throw WaitedInVain(description: "n\(index + 1) has no statistic \(name)")
        }
        return item.value
    }
}
