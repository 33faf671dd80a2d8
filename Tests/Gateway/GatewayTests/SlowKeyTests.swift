import StormoClient
import TestKit
import Testing
import Wire

@testable import Gateway
@testable import GatewayTestKit

@Suite(.timeLimit(.minutes(3))) struct SlowKeyTests {
    @Test func `a read ends once, when it is overdue and has half of its keys`() {
        var slowKey = SlowKeyRule<Int>(keys: 3)
        let ends = [
            slowKey.store(5, at: 0), slowKey.store(7, at: 2), slowKey.endPatience(), slowKey.store(6, at: 1),
            slowKey.end(),
        ]
        #expect(ends == [nil, nil, [5, nil, 7], nil, nil])

        var slowCluster = SlowKeyRule<Int>(keys: 3)
        let later = [slowCluster.endPatience(), slowCluster.store(5, at: 0), slowCluster.store(6, at: 1)]
        #expect(later == [nil, nil, [5, 6, nil]])
    }

    /// The key `slow` has no value until the test releases it.
    private struct Stalling: ComputedKeys {
        let released = StreamEnd()

        func contains(_ key: Key) -> Bool { key.description == "slow" }

        func value(of key: Key) async throws -> [UInt8] {
            await eventually("the slow key is released") { released.isSet }
            return Array("1".utf8)
        }
    }

    @Test func `a slow key gets an error of its own only if the client asks for that`() async throws {
        let keys = Stalling()
        var application = GatewayExtension()
        application.computedKeys = keys
        try await RealGateway.with(extensions: { _ in [application] }) { gateway in
            let (read, body) = ("POST /kv/batch/read", #"{"keys":["slow","absent"]}"#)
            let patient = SideTask { try await gateway.call(read, body).text }
            let hurried = try await gateway.call(read, body, headers: ["Stormo-Key-Wait-Ms: 50"])
            #expect(hurried.text.matches(of: /"code":"(\w+)"/).map(\.1) == ["slow_key", "key_not_found"])
            keys.released.set()
            #expect(try await patient.value.contains(#""value":1"#))
            #expect(try await gateway.call(read, body, headers: ["Stormo-Key-Wait-Ms: 0"]).status == "422")
        }
    }
}
