import JSON
import StormoClient
import TestKit
import Testing

@testable import Gateway
@testable import GatewayTestKit

extension RealGateway {
    /// Runs a second gateway on the same node for the time of `body`, which also gets that gateway's own client. The gateway drains
    /// when `body` returns.
    func withSecondGateway(
        _ change: (inout GatewayConfiguration) -> Void = { _ in },
        _ body: (RealGateway, _ itsClient: StormoClient) async throws -> Void
    ) async throws {
        var context: GatewayContext?
        let configure = { (configuration: inout GatewayConfiguration) in
            configuration.adminToken = "an-admin-token"
            change(&configuration)
        }
        let remember = { (made: GatewayContext) -> [GatewayExtension] in
            context = made
            return []
        }
        try await withGateway(seeds: client.configuration.seeds, configure, extensions: remember) { port in
            await eventually("the gateway is ready") { (try? await HTTPExchange(port, "GET /ready").status) == "200" }
            try await body(RealGateway(port: port, client: client), try #require(context).client)
        }
    }

    /// Sends a request as an admin and leaves its response to the caller.
    func begin(_ head: String, _ body: String = "", headers: [String] = []) throws -> HTTPSocket {
        let socket = try #require(HTTPSocket(port: port))
        let lines = [
            "\(head) HTTP/1.1", "Host: localhost", "Connection: close", "Authorization: Bearer an-admin-token",
            "Content-Type: application/json", "Content-Length: \(body.utf8.count)",
        ]
        socket.send((lines + headers).joined(separator: "\r\n") + "\r\n\r\n" + body)
        return socket
    }
}

extension JSONValue {
    /// A member that is a string, or the digits of one that is a number.
    func word(_ name: String) -> String? {
        switch self[name] {
        case .string(let text)?: text
        case .number(let number)?: number.text
        default: nil
        }
    }
}

extension HTTPExchange {
    func word(_ name: String) -> String? { body?.word(name) }
}

/// The values of one field in the text of an event stream.
func eventFields(_ name: String, in text: String) -> [String] {
    text.utf8.split(separator: 0x0A).map { String(decoding: $0, as: UTF8.self) }.filter { $0.hasPrefix("\(name): ") }
        .map { String($0.dropFirst(name.count + 2)) }
}
