import StormoClient
import TestKit
import Testing
import Wire
import WireTransport

@testable import Gateway

/// A gateway in front of a node that really runs, and a client that speaks to the node itself.
struct RealGateway {
    let port: Int
    let client: StormoClient

    /// Runs them for the time of `body`.
    static func with(
        _ change: (inout GatewayConfiguration) -> Void = { _ in },
        extensions: (GatewayContext) throws -> [GatewayExtension] = { _ in [] },
        _ body: (RealGateway) async throws -> Void
    ) async throws {
        try await RealNodes.with(1) { nodes in
            let client = StormoClient(
                configuration: ClientConfiguration(
                    seeds: nodes.addresses, clusterName: "c", credentials: Credentials(secret: [1]), role: .tool,
                    name: "test"), logger: quiet)
            let running = Task { try await client.run() }
            defer { running.cancel() }
            try await client.waitUntilReady(timeoutMs: 20_000)
            let configure = { (configuration: inout GatewayConfiguration) in
                configuration.adminToken = "an-admin-token"
                change(&configuration)
            }
            try await withGateway(seeds: nodes.addresses, configure, extensions: extensions) { port in
                await eventually("the gateway is ready") {
                    (try? await HTTPExchange(port, "GET /ready").status) == "200"
                }
                try await body(RealGateway(port: port, client: client))
            }
        }
    }

    /// Makes a call as an admin, with a body of JSON when there is one.
    func call(_ head: String, _ body: String? = nil, headers: [String] = []) async throws -> HTTPExchange {
        let type = body == nil ? [] : ["Content-Type: application/json"]
        return try await HTTPExchange(
            port, head, headers: ["Authorization: Bearer an-admin-token"] + type + headers,
            body: Array((body ?? "").utf8))
    }
}
