import HTTPTypes
import StormoClient
import Synchronization
import TestKit
import Testing
import Wire
import WireTransport

@testable import Gateway
@testable import GatewayTestKit

/// Accounts that a later release rewrites between each read and the write that follows it.
private struct OvertakenAccounts: KeyStore {
    let accounts: Accounts

    func get(_ key: Key, consistency: Consistency) -> VersionedValue? {
        VersionedValue(Cell(version: .zero, base: nil, content: .value(accounts.bytes), expiryMs: nil))
    }

    func compareAndSet(_ key: Key, _ value: [UInt8], if condition: Condition, ttlMs: UInt64?) -> WriteAnswer {
        let later = Cell(version: .zero, base: nil, content: .value(Array(#"{"version":99}"#.utf8)), expiryMs: nil)
        return WriteAnswer(applied: false, version: nil, expiryMs: nil, current: later)
    }
}

/// A sign-out or a revocation is confirmed only if it is stored.
struct RevocationTests {
    enum Outage: CaseIterable {
        case lostKeys, cutLinks, mostNodesDown, fullDisks

        func set(_ isOn: Bool, in store: SessionsInMemory) {
            store.lostDigits.withLock { $0 = isOn && self == .lostKeys ? "0123456789abcdef" : "" }
            store.isCut.withLock { $0 = isOn && (self == .cutLinks || self == .mostNodesDown) }
            store.hasMostNodes.withLock { $0 = !isOn || self != .mostNodesDown }
            store.isFull.withLock { $0 = isOn && self == .fullDisks }
        }
    }

    private let store = SessionsInMemory()

    private func gateway() -> TokenService {
        TokenService(lifetimeSeconds: 600, rememberedMax: 8, maxAgeMs: 0, store: store)
    }

    private func user() throws -> GatewayUser {
        GatewayUser(name: "ada", role: .admin, password: try #require(PasswordHash(password: "p")))
    }

    @Test(arguments: Outage.allCases)
    func `a sign-out that cannot be stored gets 503, and can be repeated`(outage: Outage) async throws {
        let service = gateway()
        let session = try await service.issue(to: user())
        outage.set(true, in: store)
        for _ in 0..<2 {
            let error = await #expect(throws: ClientError.self) { try await service.end(session) }
            #expect(error.map { Problem($0).status.code } == 503)
        }
        outage.set(false, in: store)
        try await service.end(session)
        #expect(try await gateway().session(in: session) == nil)
    }

    @Test(arguments: Outage.allCases)
    func `a sign-out with nothing to store succeeds during an outage`(outage: Outage) async throws {
        let service = gateway()
        let ended = try await service.issue(to: user())
        try await service.end(ended)
        let expired = SessionToken(name: "ada", role: "admin", issued: 0, expires: 1).signed(with: store.stored)
        let forged = SessionToken(name: "ada", role: "admin", issued: 0, expires: 1 << 40).signed(with: [9])
        outage.set(true, in: store)
        for text in [ended, expired, forged, "garbage", ""] { try await service.end(text) }
        #expect(try await service.session(in: ended) == nil)
        if outage == .fullDisks { try await gateway().end(ended) }
    }

    @Test func `signing out twice, or with a cookie that is no session, clears the cookie`() async throws {
        try await RealGateway.with({ $0.limits.accountsMs = 20 }) { gateway in
            let password = #""password":"correct horse battery""#
            #expect(try await gateway.call("PUT /users/ada", #"{"role":"admin",\#(password)}"#).status == "201")
            try await eventually("the gateway knows the user") {
                try await HTTPExchange(gateway.port, "GET /kv/a").status == "401"
            }
            let signedIn = try await gateway.call("POST /login", #"{"username":"ada",\#(password)}"#)
            let session = try #require(signedIn.word("token"))
            func send(_ head: String, cookie: String) async throws -> HTTPExchange {
                try await HTTPExchange(gateway.port, head, headers: ["Cookie: stormo_session=\(cookie)"])
            }
            #expect(try await send("GET /kv/a", cookie: session).status == "404")
            for cookie in [session, session, "garbage", "a.b.c"] {
                let response = try await send("POST /logout", cookie: cookie)
                #expect(response.status == "204" && response.headers.contains("max-age=0"), "\(response)")
            }
            #expect(try await send("GET /kv/a", cookie: session).status == "401")
        }
    }

    @Test func `a revocation that loses a conflict to a later release is not confirmed`() async throws {
        var accounts = Accounts()
        _ = try accounts.addToken("t", role: .client, nowMs: 0, lifetimeMs: nil)
        let keys = OvertakenAccounts(accounts: accounts)
        await #expect(throws: AccountError.unreadable) {
            try await Accounts.change(in: keys) { accounts throws(AccountError) in try accounts.removeToken("t") }
        }
    }
}
