import Settings
import StormoClient
import Testing
import Wire
import WireTransport

@testable import CommandKit
@testable import Stormo

/// Names that programs and configurations written before the first release use.
@Suite struct EarlierNamesTests {
    @Test func `a client is configured with a secret alone`() {
        let first = ClientConfiguration(seeds: ["n1:7400"], clusterName: "c", secret: [1, 2], role: .tool, name: "me")
        #expect(first.credentials.current.secrets == [[1, 2]] && first.credentials.current.tls == nil)
        #expect(first.seeds == ["n1:7400"] && first.clusterName == "c" && first.role == .tool && first.name == "me")
        var second = first
        second.secret = [3]
        #expect(second.credentials.current.secrets == [[3]])
        #expect(first.secret == [1, 2])
    }

    private func broadcastOrigin(environment: [String: String] = [:], file: String = "") throws -> String? {
        try ResolvedSettings(
            GatewayCommand.Scope.definitions, catalogue: SettingCatalogue.all, flags: [:], environment: environment,
            file: try ConfigurationFile(text: file, path: "stormo.yaml", known: SettingCatalogue.all).entries
        ).described.first { $0.name == "energy.broadcast-token" }?.origin
    }

    @Test func `the broadcast token is accepted under its gateway names`() throws {
        let (earlier, present) = ("STORMO_GATEWAY_BROADCAST_TOKEN", "STORMO_ENERGY_BROADCAST_TOKEN")
        #expect(try broadcastOrigin() == nil)
        #expect(try broadcastOrigin(environment: [earlier: "a"]) == "environment \(earlier)")
        #expect(try broadcastOrigin(environment: [earlier: "a", present: "b"]) == "environment \(present)")
        #expect(try broadcastOrigin(file: "gateway:\n  broadcast-token: a") == "stormo.yaml:2")
    }
}
