import FoundationEssentials
import Settings
import Testing
import Wire
import WireTransport

@testable import CommandKit
@testable import Stormo

@Suite struct ClusterSecretTests {
    private func settings(_ environment: [String: String]) throws -> ResolvedSettings {
        try ResolvedSettings(
            CommonSettings.process, catalogue: SettingCatalogue.all, flags: [:], environment: environment)
    }

    private func withFile<Result>(_ text: String, _ body: (String) throws -> Result) throws -> Result {
        let path = "\(FileManager.default.temporaryDirectory.path)/stormo-secret-\(UInt64.random(in: 0 ... .max))"
        #expect(try Files.create(path, with: Array(text.utf8), mode: 0o600))
        defer { try? FileManager.default.removeItem(atPath: path) }
        return try body(path)
    }

    @Test func `a file wins over the variable, and its line end does not count`() throws {
        try withFile("0123456789abcdef\n") { (path: String) throws in
            let environment = ["STORMO_SECRET_FILE": path, "STORMO_SECRET": "another secret altogether"]
            let secret = try ClusterSecret.load(settings(environment))
            #expect(secret == Array("0123456789abcdef".utf8))
        }
        #expect(
            try ClusterSecret.load(settings(["STORMO_SECRET": "another secret altogether"]))
                == Array("another secret altogether".utf8))
        #expect(try ClusterSecret.load(settings([:])) == nil)
    }

    @Test func `a short secret is refused without being shown`() throws {
        #expect {
            try ClusterSecret.load(settings(["STORMO_SECRET": "hush"]))
        } throws: { "\($0)".contains("has 4 bytes: expected 16 to 1024") && !"\($0)".contains("hush") }
    }

    @Test func `a missing file is reported by its name`() throws {
        #expect {
            try ClusterSecret.load(settings(["STORMO_SECRET_FILE": "/nonexistent/secret"]))
        } throws: { "\($0)" == "secret file /nonexistent/secret: No such file or directory" }
    }

    /// Beyond this host a node needs a secret and TLS, or somebody's word that nobody else sees the traffic.
    @Test func `where a process may listen`() throws {
        func problem(_ address: String, secret: String = "", isInsecure: Bool = false) -> String {
            do {
                let settings = try ResolvedSettings(
                    CommonSettings.process, catalogue: SettingCatalogue.all,
                    flags: isInsecure ? ["insecure": "true"] : [:], environment: [:])
                let credentials = Credentials(secret: Array(secret.utf8))
                try ListeningRule(settings, credentials).check(HostPort(address), needsSecret: true)
                return ""
            } catch { return "\(error)" }
        }
        for address in ["127.0.0.1:7400", "localhost:7400", "[::1]:7400"] { #expect(problem(address) == "") }
        for address in ["0.0.0.0:7400", "10.0.0.1:7400", "[::]:7400", "example.org:7400"] {
            #expect(problem(address).contains("needs a cluster secret"))
            #expect(problem(address, secret: "a secret").contains("stormo cert init"))
            #expect(problem(address, secret: "a secret", isInsecure: true) == "")
        }
    }
}
