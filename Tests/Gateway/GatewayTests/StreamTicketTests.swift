import JSON
import StormoClient
import TestKit
import Testing
import Wire

@testable import Gateway
@testable import GatewayTestKit

@Suite(.serialized, .timeLimit(.minutes(2))) struct StreamTicketTests {
    private func withReader(_ body: (RealGateway, LimitedAccount) async throws -> Void) async throws {
        try await RealGateway.with({ ($0.limits.accountsMs, $0.limits.watchPauseMs) = (20, 50) }) { gateway in
            try await body(gateway, gateway.account("reader", "read:key:a*", "read:lock:a"))
        }
    }

    private func url(_ path: String, for account: LimitedAccount, seconds: Int = 600) async throws -> String {
        let response = try await account.call("POST /stream-tickets", #"{"path":"\#(path)","ttl_sec":\#(seconds)}"#)
        return try #require(response.word("url"), "\(response.text)")
    }

    private func status(_ url: String, at gateway: RealGateway) async -> String? {
        try? await HTTPExchange(gateway.port, "HEAD \(url)").status
    }

    private func open(_ url: String, at gateway: RealGateway) throws -> HTTPSocket {
        let socket = try #require(HTTPSocket(port: gateway.port))
        socket.send("GET \(url) HTTP/1.1\r\nHost: localhost\r\n\r\n")
        return socket
    }

    @Test func aTicketOpensItsStreamAtAnyGatewayAndNothingElse() async throws {
        try await withReader { gateway, reader in
            let url = try await url("/watch?prefix=a/&synced=true", for: reader)
            let ticket = try #require(url.split(separator: "=").last)
            try await gateway.withSecondGateway { second, _ in #expect(await status(url, at: second) == "200") }
            #expect(
                await status("/watch?ticket=\(ticket)&synced=true&prefix=a%2F&last_event_id=0", at: gateway) == "200")
            let others = [
                "/watch?prefix=a&synced=true&", "/watch?", "/lock/watch?name=a&", "/kv?prefix=a/&synced=true&",
            ]
            let altered = [url + "A", url + "&prefix=a", url.replacing("=t.", with: "=a."), "/watch?ticket="]
            for other in others.map({ "\($0)ticket=\(ticket)" }) + altered {
                #expect(await status(other, at: gateway) == "401", "\(other)")
            }
            let bearer = LimitedAccount(gateway: gateway, name: "reader", token: String(ticket))
            #expect(try await bearer.call("GET /kv/a").status == "401")
        }
    }

    @Test func aTicketHasTheGrantsOfItsTokenAndEndsWithIt() async throws {
        try await withReader { gateway, reader in
            for key in ["a", "secret"] { try await gateway.client.put(Key(key), Array("1".utf8)) }
            let url = try await url("/watch?synced=true", for: reader)
            let watch = try open(url, at: gateway)
            let text = await watch.receive(until: "event: synced")
            #expect(text.contains(#""key":"a""#) && !text.contains("secret"))
            let grants = try Grants("read:key:a*", "read:lock:a")
            _ = try await Accounts.change(in: gateway.client) { accounts throws(AccountError) in
                try accounts.removeToken("reader")
                return try accounts.addToken("reader", grants: grants, nowMs: 1, lifetimeMs: nil)
            }
            await eventually("the stream has ended") {
                _ = await watch.receive()
                return watch.isAtEnd
            }
            #expect(await status(url, at: gateway) == "401")
        }
    }

    @Test func `a ticket holds only a few streams at a time`() async throws {
        try await withReader { gateway, reader in
            let greedy = try await url("/watch?key=a", for: reader)
            let other = try await url("/watch?key=ab", for: reader)
            var streams = try (0..<GatewayLimits().ticketStreamsMax).map { _ in try open(greedy, at: gateway) }
            for stream in streams { #expect(await stream.receive(until: "\r\n\r\n").contains(" 200 ")) }
            let refusal = try await HTTPExchange(gateway.port, "GET \(greedy)")
            #expect(refusal.status == "503" && !refusal.text.contains(greedy.suffix(20)), "\(refusal.text)")
            #expect(try await open(other, at: gateway).receive(until: "\r\n\r\n").contains(" 200 "))
            _ = try await reader.follow("/watch?key=a")
            streams.removeLast()
            await eventually("the closed stream has freed its slot") {
                (try? await open(greedy, at: gateway).receive(until: "\r\n\r\n").contains(" 200 ")) == true
            }
            withExtendedLifetime(streams) {}
        }
    }

    @Test func aTicketExpires() async throws {
        try await withReader { gateway, reader in
            let url = try await url("/watch", for: reader, seconds: 1)
            await eventually("the ticket is refused") { await status(url, at: gateway) == "401" }
        }
    }

    @Test func aUsersTicketEndsWithThePassword() async throws {
        try await withReader { gateway, _ in
            try await Accounts.change(in: gateway.client) { accounts throws(AccountError) in
                try accounts.add("ada", role: .client, password: "correct horse battery", nowMs: 0)
            }
            // The gateway knows the user once it knows a later token.
            _ = try await gateway.account("later")
            let signIn = try await gateway.call(
                "POST /login", #"{"username":"ada","password":"correct horse battery"}"#)
            let ada = LimitedAccount(gateway: gateway, name: "ada", token: try #require(signIn.word("token")))
            let url = try await url("/watch", for: ada)
            #expect(await status(url, at: gateway) == "200")
            try await Accounts.change(in: gateway.client) { accounts throws(AccountError) in
                try accounts.setPassword("another long phrase", of: "ada", nowMs: 1)
            }
            await eventually("the ticket is refused") { await status(url, at: gateway) == "401" }
        }
    }

    @Test func aPathThatWouldBeRefusedGetsNoTicket() async throws {
        try await withReader { _, reader in
            let invalid = [
                "/kv/a", "watch", "?", "//watch", "/watch?prefx=a", "/watch?prefix=a#b", "/watch?prefix=%",
                "/watch?ticket=1",
            ]
            for (path, status) in invalid.map({ ($0, "422") }) + [("/lock/watch?name=b", "403")] {
                let response = try await reader.call("POST /stream-tickets", #"{"path":"\#(path)"}"#)
                #expect(response.status == status, "\(path)")
            }
        }
    }

    @Test func aWatchOfOneKeyOmitsLongerKeys() async throws {
        try await withReader { gateway, reader in
            for key in ["a", "a-longer"] { try await gateway.client.put(Key(key), Array("1".utf8)) }
            let watch = try open(await url("/watch?key=a&synced=true", for: reader), at: gateway)
            var text = await watch.receive(until: "event: synced")
            for key in ["a-longer", "a"] { try await gateway.client.put(Key(key), Array("2".utf8)) }
            text += await watch.receive(until: #""value":2"#)
            #expect(text.contains(#""key":"a","value":1"#) && text.contains(#""key":"a","value":2"#))
            #expect(!text.contains("longer"))
            for (query, status) in [("key=b", "403"), ("key=", "422"), ("key=%00a", "422"), ("key=a&prefix=a", "422")] {
                #expect(try await reader.call("GET /watch?\(query)").status == status, "\(query)")
            }
        }
    }
}
