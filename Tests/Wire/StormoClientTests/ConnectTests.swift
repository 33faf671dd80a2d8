import Certificates
import ClusterAccess
import FoundationEssentials
import TestKit
import Testing
import Wire
import WireTransport

@testable import StormoClient

/// Connecting from a context or a folder of credentials. `SwiftPackageTests` does it against nodes with TLS.
@Suite final class ConnectTests {
    private static let secret = "the secret of these tests"
    private let home = "\(FileManager.default.temporaryDirectory.path)/stormo-connect-\(UInt64.random(in: 0 ... .max))"
    private var environment: [String: String] { ["XDG_CONFIG_HOME": home] }

    init() throws { try write("secret", Self.secret + "\n") }

    deinit { Files.removeTree(home) }

    private func write(_ name: String, _ text: String) throws {
        try Files.makeDirectory(home)
        try Files.replace("\(home)/\(name)", with: Array(text.utf8), mode: 0o600)
    }

    /// Writes a new certificate, its key and its authority into a folder below `home`.
    private func writeCertificate(in folder: String = ".") throws {
        let nowMs = Int64(SystemClock.wallMs)
        let authority = try CertificateAuthority(name: "test", days: 30, nowMs: nowMs)
        let issued = try authority.issue(to: .init(name: "client", hosts: []), days: 10, nowMs: nowMs)
        try Files.makeDirectory("\(home)/\(folder)")
        try write("\(folder)/ca.crt", authority.own.certificate.pem)
        try write("\(folder)/stormo.key", issued.keyPEM)
        try write("\(folder)/stormo.crt", issued.certificate.pem)
    }

    private func folder(seeds: [String] = ["127.0.0.1:1"]) throws -> ClientConfiguration {
        try .credentials(folder: home, seeds: seeds)
    }

    private func problem(_ read: () throws -> ClientConfiguration) -> String {
        #expect(throws: ClientConfigurationError.self) { try read() }?.description ?? ""
    }

    /// The settings of a context that leads to one fake node.
    private func withContext(_ body: (ClientConfiguration) async throws -> Void) async throws {
        let cluster = try await FakeCluster.start(1)
        let node = cluster.nodes[0]
        await node.stop()
        try await node.listen(secret: Self.secret)
        try Contexts.required(environment: environment).save(
            "test", ["seeds: '\(node.address)'", "cluster: test", "secret-file: '\(home)/secret'", "timeout: 30s"])
        try await body(.context("test", environment: environment))
        await cluster.stop()
    }

    @Test func `the client works in the closure and is closed after it, also when it throws`() async throws {
        try await withContext { configuration in
            let client = try await StormoClient.connect(to: configuration, logger: quiet) { client in
                try await client.put("greeting", "grüezi")
                #expect(try await client.get("greeting")?.text == "grüezi")
                return client
            }
            await #expect(throws: ClientError.closed) { try await client.get("greeting") }

            struct Failure: Error { let client: StormoClient }
            let failure = try await #require(throws: Failure.self) {
                try await StormoClient.connect(to: configuration, logger: quiet) { throw Failure(client: $0) }
            }
            await #expect(throws: ClientError.closed) { try await failure.client.get("greeting") }
        }
    }

    @Test func `a cancelled closure can still use the client`() async throws {
        try await withContext { configuration in
            let task = Task {
                try await StormoClient.connect(to: configuration, logger: quiet) { client in
                    withUnsafeCurrentTask { $0?.cancel() }
                    for round in 1...20 { try await client.put("farewell", "\(round)") }
                    return try await client.get("farewell")?.text
                }
            }
            let last = try await task.value
            #expect(last == "20")
        }
    }

    @Test(.timeLimit(.minutes(1))) func `waiting for the cluster ends with its time or its task`() async throws {
        let cluster = try await FakeCluster.start(1)
        var configuration = ClientConfiguration(
            seeds: cluster.nodes.map(\.address), clusterName: "test", secret: [], role: .agent, name: "test")
        await cluster.stop()
        configuration.connectTimeoutMs = 50
        let error = await #expect(throws: ClientError.self) {
            try await StormoClient.connect(to: configuration, logger: quiet) { _ in }
        }
        #expect(error?.description.contains(configuration.seeds[0]) == true)

        configuration.connectTimeoutMs = 600_000
        let task = Task { [configuration] in try await StormoClient.connect(to: configuration, logger: quiet) { _ in } }
        task.cancel()
        await #expect(throws: CancellationError.self) { try await task.value }
    }

    @Test func `a name counts before the variable, and that before the context in use`() throws {
        let contexts = try Contexts.required(environment: environment)
        for name in ["named", "variable", "used"] { try contexts.save(name, ["seeds: a:1,b:2", "cluster: \(name)"]) }
        #expect(problem { try .context(nil, environment: environment) }.contains("stormo context use"))
        try contexts.use("used")
        let variables = environment.merging(["STORMO_CONTEXT": "variable", "STORMO_SEEDS": "other:1"]) { $1 }
        #expect(try ClientConfiguration.context(nil, environment: environment).clusterName == "used")
        #expect(try ClientConfiguration.context(nil, environment: variables).clusterName == "variable")
        let named = try ClientConfiguration.context("named", environment: variables)
        #expect(named.clusterName == "named" && named.seeds == ["a:1", "b:2"])
        #expect(problem { try .context("other", environment: environment) }.contains("'other' in \(contexts.path)"))
    }

    @Test(arguments: [
        ("cluster: a", "bad.yaml: it names no seeds"), ("seeds: nowhere", "bad.yaml:1"),
        ("seeds: a:1\nseds: b:1", "bad.yaml:2: \"seds\""), ("seeds:\n  - a:1", "bad.yaml:1: expected name: 'value'"),
        ("seeds: a:1\ntls: /nonexistent", "/nonexistent/stormo.crt"),
    ])
    func `a wrong context is reported with its place`(text: String, expected: String) throws {
        try Contexts.required(environment: environment).save("bad", [text])
        #expect(problem { try .context("bad", environment: environment) }.contains(expected))
    }

    @Test(arguments: [".", "tls", "hosts/admin"])
    func `the certificate is found in each kind of folder`(place: String) throws {
        try writeCertificate(in: place)
        let contents = try folder().credentials.current
        #expect(contents.tls != nil && contents.secrets == [Array(Self.secret.utf8)])
    }

    @Test(arguments: ["secret", "stormo.crt", "stormo.key", "ca.crt"])
    func `a missing or damaged file is named`(name: String) throws {
        try writeCertificate()
        try write(name, "damaged")
        #expect(problem { try folder() }.contains("\(home)/\(name)"))
        Files.removeTree("\(home)/\(name)")
        #expect(problem { try folder() }.contains("\(home)/\(name)"))
    }

    @Test func `a missing folder and wrong seeds are named`() throws {
        #expect(problem { try .credentials(folder: "\(home)/none", seeds: ["a:1"]) }.contains("\(home)/none: No such"))
        try writeCertificate()
        for seeds in [[], ["no port"]] { #expect(problem { try folder(seeds: seeds) }.contains("argument seeds")) }
    }

    @Test func `a running client takes over renewed files, unless the program has set the secret`() async throws {
        try writeCertificate()
        let configuration = try folder()
        var changed = configuration
        changed.secret = [1]
        #expect(changed.credentialFiles == nil)

        let first = configuration.credentials.current.tls?.certificate
        let running = Task { try await StormoClient(configuration: configuration, logger: quiet).run() }
        try writeCertificate()
        try write("secret", "the next secret of these tests")
        await eventually("the files are read again") {
            configuration.secret == Array("the next secret of these tests".utf8)
                && configuration.credentials.current.tls?.certificate != first
        }
        running.cancel()
        try await running.value
    }
}
