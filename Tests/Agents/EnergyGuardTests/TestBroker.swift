import Foundation
import Testing

@testable import EnergyGuard

/// Debian's Mosquitto on a free port of the loopback interface.
final class TestBroker {
    let directory = NSTemporaryDirectory() + "broker-\(UUID().uuidString)"
    let port: Int
    private var process: Process?

    init() throws {
        try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
        port = try Self.freePort()
    }

    deinit {
        stop()
        try? FileManager.default.removeItem(atPath: directory)
    }

    /// What the broker has logged since it was last started.
    var log: String { (try? String(contentsOfFile: directory + "/log", encoding: .utf8)) ?? "" }

    func start(_ settings: [String] = ["allow_anonymous true"]) async throws {
        let lines =
            ["listener \(port) 127.0.0.1", "user \(NSUserName())", "log_type all", "log_dest stderr"] + settings
        try lines.joined(separator: "\n").write(toFile: directory + "/conf", atomically: true, encoding: .utf8)
        try Data().write(to: URL(fileURLWithPath: directory + "/log"))
        process = try launch(
            ["/usr/sbin/mosquitto", "-c", "conf"], errors: FileHandle(forWritingAtPath: directory + "/log"))
        try await waitUntil("the broker runs") { log.contains(" running") }
    }

    func stop() {
        guard let process = process.take() else { return }
        kill(process.processIdentifier, SIGKILL)
        process.waitUntilExit()
    }

    /// Publishes with QoS 1, and returns when the broker has the message.
    func publish(_ topic: String, _ payload: String, _ options: String...) throws {
        try run(["mosquitto_pub", "-h", "127.0.0.1", "-p", "\(port)", "-q", "1", "-t", topic, "-m", payload] + options)
    }

    /// Runs a program in the broker's directory.
    func run(_ arguments: [String]) throws {
        let process = try launch(arguments, errors: .nullDevice)
        process.waitUntilExit()
        try #require(
            process.terminationStatus == 0, "\(arguments) failed; it needs mosquitto, mosquitto-clients and openssl")
    }

    private func launch(_ arguments: [String], errors: FileHandle?) throws -> Process {
        let process = Process()
        (process.executableURL, process.arguments) = (URL(fileURLWithPath: "/usr/bin/env"), arguments)
        (process.currentDirectoryURL, process.standardError) = (URL(fileURLWithPath: directory), errors)
        try process.run()
        return process
    }

    private static func freePort() throws -> Int {
        let descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)
        defer { close(descriptor) }
        var address = sockaddr_in()
        (address.sin_family, address.sin_addr.s_addr) = (sa_family_t(AF_INET), INADDR_LOOPBACK.bigEndian)
        var size = socklen_t(MemoryLayout<sockaddr_in>.size)
        let isBound = withUnsafeMutablePointer(to: &address) {
            $0.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                bind(descriptor, $0, size) == 0 && getsockname(descriptor, $0, &size) == 0
            }
        }
        try #require(isBound)
        return Int(address.sin_port.bigEndian)
    }
}

extension Trait where Self == ConditionTrait {
    /// `make test` does not install Mosquitto, because Debian starts it as a service.
    static var needsBroker: Self {
        .enabled(
            if: ["/usr/sbin/mosquitto", "/usr/bin/mosquitto_pub"].allSatisfy {
                FileManager.default.isExecutableFile(atPath: $0)
            }, "no Mosquitto: run `make test-tools`")
    }
}

/// Waits for a condition, and fails the test after a minute.
func waitUntil(_ what: Comment, sourceLocation: SourceLocation = #_sourceLocation, _ condition: () async throws -> Bool)
    async throws
{
    let deadline = ContinuousClock.now + .seconds(60)
    while try await !condition() {
        try #require(ContinuousClock.now < deadline, what, sourceLocation: sourceLocation)
        try await Task.sleep(for: .milliseconds(20))
    }
}
