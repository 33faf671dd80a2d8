import JSON
import StormoClient
import TestKit
import Testing
import Wire

@testable import Gateway
@testable import GatewayTestKit

struct AccountsTests {
    private static let password = "correct horse battery"

    @Test func usersAndTokensAreReadAsTheyWereWritten() throws {
        var accounts = Accounts()
        try accounts.add("ada", role: .admin, password: Self.password, nowMs: 5)
        let forever = try accounts.addToken("billing", role: .client, nowMs: 10, lifetimeMs: nil)
        let short = try accounts.addToken("guest", role: .operator, nowMs: 10, lifetimeMs: 100)
        let read = try #require(Accounts(accounts.bytes))
        #expect(read == accounts)
        #expect(read.user("ada")?.password.matches(Self.password) == true && read.user("ada")?.sinceMs == 5)
        #expect(read.identity(ofToken: forever, nowMs: 1 << 50) == Identity(name: "billing", role: .client))
        #expect(read.identity(ofToken: short, nowMs: 109)?.role == .operator)
        #expect(read.identity(ofToken: short, nowMs: 110) == nil)
        #expect(read.identity(ofToken: "stormo_" + forever.dropFirst(8), nowMs: 11) == nil)
        #expect(!String(decoding: accounts.bytes, as: UTF8.self).contains(forever.dropFirst(7)))
        #expect(Accounts(Array(#"{"version":2,"users":[],"tokens":[]}"#.utf8)) == nil)
    }

    @Test func whatCannotBeSaysWhy() throws {
        var accounts = Accounts()
        try accounts.add("ada", role: .admin, password: Self.password, nowMs: 0)
        let before = accounts
        func error(_ body: (inout Accounts) throws -> Void) -> String {
            do {
                try body(&accounts)
                return ""
            } catch { return "\(error)" }
        }
        #expect(error { try $0.add("ada", role: .client, password: Self.password, nowMs: 0) }.hasPrefix("'ada' exists"))
        #expect(
            error { try $0.add("a b", role: .client, password: Self.password, nowMs: 0) }.contains("without spaces"))
        #expect(error { try $0.add("eve", role: .client, password: "secret", nowMs: 0) }.contains("6 characters"))
        #expect(error { try $0.add("eve", role: .client, password: "abababababab", nowMs: 0) }.contains("repeats"))
        #expect(
            error { try $0.add("evelyn", role: .client, password: "evelyn-in-2027", nowMs: 0) }.contains("the name"))
        #expect(error { try $0.remove("bob") } == "there is no 'bob': there are ada")
        #expect(error { try $0.removeToken("t") }.hasSuffix("there is none at all yet"))
        #expect(accounts == before)
    }

    @Test func usersOfTheClusterSignInAndAreForgotten() async throws {
        try await RealGateway.with { gateway in
            let json = ["Content-Type: application/json"]
            let login = Array(#"{"username":"ada","password":"correct horse battery"}"#.utf8)
            #expect(try await HTTPExchange(gateway.port, "GET /kv/a").status == "404", "while there are no users")
            #expect(try await HTTPExchange(gateway.port, "POST /login", headers: json, body: login).code == "no_users")
            let token = try await Accounts.change(in: gateway.client) { accounts throws(AccountError) in
                try accounts.add("ada", role: .client, password: Self.password, nowMs: 0)
                return try accounts.addToken("script", role: .client, nowMs: 0, lifetimeMs: nil)
            }
            func status(_ token: String) async -> String? {
                try? await HTTPExchange(gateway.port, "GET /kv/a", headers: ["Authorization: Bearer \(token)"]).status
            }
            await eventually("the gateway knows the users") { await status(token) == "404" }
            #expect(try await HTTPExchange(gateway.port, "GET /kv/a").status == "401")
            let answer = try await HTTPExchange(gateway.port, "POST /login", headers: json, body: login)
            guard case .string(let session)? = answer.body?["token"] else { return #expect(Bool(false), "\(answer)") }
            #expect(await status(session) == "404")
            let stream = try #require(HTTPSocket(port: gateway.port))
            stream.send("GET /watch HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer \(token)\r\n\r\n")
            #expect(await stream.receive(until: "retry:").contains("200 OK"))
            try await Accounts.change(in: gateway.client) { accounts throws(AccountError) in
                try accounts.remove("ada")
                try accounts.removeToken("script")
                try accounts.add("bob", role: .admin, password: Self.password, nowMs: 0)
            }
            await eventually("both have ended") {
                let found = await [status(session), status(token)]
                return found == ["401", "401"]
            }
            // A stream ends before it says anything new to who may not hear it.
            try await gateway.client.put(Key("secret"), Array("x".utf8))
            let rest = await stream.receive()
            #expect(!rest.contains("secret") && stream.isAtEnd, "\(rest)")
        }
    }
}
