import JSON
import StormoClient
import TestKit
import Testing

@testable import Gateway

/// A client whose token has grants.
struct LimitedAccount {
    let gateway: RealGateway
    let name: String
    let token: String

    func call(_ head: String, _ body: String? = nil, headers: [String] = []) async throws -> HTTPExchange {
        let type = body == nil ? [] : ["Content-Type: application/json"]
        return try await HTTPExchange(
            gateway.port, head, headers: ["Authorization: Bearer \(token)"] + type + headers,
            body: Array((body ?? "").utf8))
    }

    /// Requests a stream, and returns what has arrived once the head of the response is complete.
    func open(_ target: String) async throws -> (socket: HTTPSocket, head: String) {
        let socket = try send(target)
        let head = await socket.receive(until: "\r\n\r\n")
        return (socket, head)
    }

    /// Requests a stream without reading any of it.
    func send(_ target: String) throws -> HTTPSocket {
        let socket = try #require(HTTPSocket(port: gateway.port))
        socket.send("GET \(target) HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer \(token)\r\n\r\n")
        return socket
    }

    /// Opens a stream that must be accepted.
    func follow(_ target: String) async throws -> HTTPSocket {
        let (socket, head) = try await open(target)
        try #require(head.contains(" 200 "), "\(head)")
        return socket
    }

    /// One member of each item on all pages of a list, and the decoded cursors between them.
    func list(_ target: String, _ member: String) async throws -> (values: [JSONValue], cursors: [String]) {
        var (values, cursors, cursor) = ([JSONValue](), [String](), "")
        while true {
            let page = try await call("GET \(target)&cursor=\(cursor)")
            guard case .array(let items)? = page.body?["items"] else {
                Issue.record("\(page.text)")
                return (values, cursors)
            }
            values += items.compactMap { $0[member] }
            guard case .string(let next)? = page.body?["next_cursor"] else { return (values, cursors) }
            cursor = next
            cursors.append(String(decoding: Base64URL.decode(next) ?? [], as: UTF8.self))
        }
    }

    /// Replaces the grants, and waits until the gateway knows.
    func setGrants(_ texts: [String]) async throws {
        let grants = try texts.map { try Grant($0) }
        _ = try await Accounts.change(in: gateway.client) { accounts throws(AccountError) in
            try accounts.changeGrants(ofToken: name, .replace(grants))
        }
        let expected = JSONValue.array(Grants(grants).texts.map { .string($0) })
        await eventually("the gateway knows the grants") {
            (try? await call("GET /session").body?["grants"]) == expected
        }
    }
}

extension RealGateway {
    /// Creates a token with grants.
    func account(_ name: String, _ grants: String...) async throws -> LimitedAccount {
        let token = try await Accounts.change(in: client) { accounts throws(AccountError) in
            try accounts.addToken(name, grants: Grants([]), nowMs: 0, lifetimeMs: nil)
        }
        let account = LimitedAccount(gateway: self, name: name, token: token)
        try await account.setGrants(grants)
        return account
    }
}
