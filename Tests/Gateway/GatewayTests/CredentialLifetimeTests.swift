import HTTPTypes
import Testing

@testable import Gateway

/// When the old secrets of a token and the sessions of an old password end.
struct CredentialLifetimeTests {
    private static let nowMs: UInt64 = 1_800_000_000_500
    private static let password = "correct horse battery"

    private func gateway(
        _ accounts: Accounts = Accounts(), configured: [GatewayUser] = [], laterMs: UInt64 = 0
    ) -> Authenticator {
        let directory = AccountDirectory(
            configured: configured, maxAgeMs: 0, nowMs: { Self.nowMs + laterMs }, load: { accounts })
        let tokens = TokenService(lifetimeSeconds: 600, rememberedMax: 8, maxAgeMs: 0, store: SessionsInMemory())
        return Authenticator(adminToken: nil, accounts: directory, tokens: tokens)
    }

    private func signIn(at gateway: Authenticator) async throws -> String {
        let user = try #require(try await gateway.accounts.user("ada"))
        return try await gateway.tokens.issue(to: user, now: gateway.accounts.now)
    }

    private func isValid(_ session: String, at gateway: Authenticator) async throws -> Bool {
        let ada = Credential.identity(Identity(name: "ada", role: .admin))
        let asBearer = try await gateway.credential(of: [.authorization: "Bearer \(session)"]) == ada
        let asCookie = try await gateway.credential(of: [.cookie: "stormo_session=\(session)"]) == ada
        #expect(asBearer == asCookie)
        return asBearer
    }

    @Test(arguments: [0, 60_000] as [UInt64])
    func `a new password ends a session of the same millisecond, even by a slow clock`(lagMs: UInt64) async throws {
        var before = Accounts()
        try before.add("ada", role: .admin, password: Self.password, nowMs: Self.nowMs)
        var after = before
        try after.setPassword("another long phrase", of: "ada", nowMs: Self.nowMs - lagMs)
        let old = try await signIn(at: gateway(before))
        let new = try await signIn(at: gateway(after))
        #expect(try await isValid(old, at: gateway(before)))
        #expect(try await !isValid(old, at: gateway(after)))
        #expect(try await isValid(new, at: gateway(after, laterMs: 60_000)))
        #expect(try await isValid(new, at: gateway(before)), "a gateway that has yet to read the change")
        #expect(try await !isValid(new, at: gateway(before, laterMs: 60_000)), "accounts from an older backup")
    }

    @Test func `a session of an earlier release holds until the next password`() {
        let session = SessionToken(name: "ada", role: "admin", issued: 10, expires: 100)
        #expect(session.isOfPassword(sinceMs: 10_500, nowMs: 50_000))
        #expect(!session.isOfPassword(sinceMs: 11_000, nowMs: 50_000))
    }

    @Test func `the configured administrator's session survives a restart, but not a new password`() async throws {
        func started(with password: String) throws -> Authenticator {
            gateway(configured: [try GatewayUser.administrator("ada", password: password)])
        }
        let session = try await signIn(at: started(with: Self.password))
        #expect(try await isValid(session, at: started(with: Self.password)))
        #expect(try await !isValid(session, at: started(with: "another long phrase")))
    }

    @Test func `each overlap holds until its own end, and an overlap of zero ends all`() throws {
        var accounts = Accounts()
        var keys = [AccessKey.random()]
        var texts = [try accounts.addToken("t", role: .client, nowMs: 0, lifetimeMs: nil, accessKey: keys[0])]
        for overlapMs in [200, 300, 100] as [UInt64] {
            let rotated = try accounts.rotateToken("t", overlapMs: overlapMs, nowMs: 0)
            texts.append(rotated.text)
            keys.append(try #require(rotated.token.accessKey))
        }
        func valid(atMs ms: UInt64) throws -> [Int] {
            let known = KnownAccounts(try #require(Accounts(accounts.bytes)), after: nil)
            let byText = texts.indices.filter { known.identity(ofToken: texts[$0], nowMs: ms) != nil }
            let byKey = keys.indices.filter { known.holder(ofAccessKey: keys[$0].id, nowMs: ms)?.1 == keys[$0] }
            #expect(byText == byKey)
            return byText
        }
        let found = try [99, 100, 200, 300].map(valid)
        #expect(found == [[0, 1, 2, 3], [0, 1, 3], [1, 3], [3]])
        _ = try accounts.rotateToken("t", overlapMs: 0, nowMs: 1)
        #expect(try valid(atMs: 1).isEmpty)
    }

    @Test func `a rotation is refused rather than cutting an overlap short`() throws {
        var accounts = Accounts()
        let first = try accounts.addToken("t", role: .client, nowMs: 0, lifetimeMs: nil)
        for nowMs in 0..<UInt64(Accounts.overlapsMax) {
            _ = try accounts.rotateToken("t", overlapMs: 100, nowMs: nowMs)
        }
        #expect(throws: AccountError.tooManyOverlaps("t")) { try accounts.rotateToken("t", overlapMs: 1, nowMs: 99) }
        #expect(accounts.identity(ofToken: first, nowMs: 99) != nil)
        let later = try accounts.rotateToken("t", overlapMs: 100, nowMs: 100).token
        #expect(later.previous.count == Accounts.overlapsMax)
        let afterLeak = try accounts.rotateToken("t", overlapMs: 0, nowMs: 100).token
        #expect(afterLeak.previous.isEmpty)
    }
}
