import JSON
import StormoClient
import Synchronization
import TestKit
import Testing
import Wire
import WireTransport

@testable import Gateway
@testable import GatewayTestKit

/// What gateways share about sessions, without a cluster.
final class SessionsInMemory: SessionStore {
    let accepted = Mutex<[[UInt8]]>([[1]])
    let stored: [UInt8]
    /// The first digits of the digests whose keys have no majority.
    let lostDigits = Mutex("")
    /// Whether no read finds a quorum, although gossip reports no lost key.
    let isCut = Mutex(false)
    let hasMostNodes = Mutex(true)
    /// Whether the disks are full, so that only reads succeed.
    let isFull = Mutex(false)
    private let ended = Mutex<Set<String>>([])

    init(key: UInt8 = 1) { stored = [UInt8](repeating: key, count: 32) }

    var secrets: [[UInt8]] { accepted.withLock { $0 } }

    func signingKey() -> SigningKey {
        SigningKey(stored: stored, firstSecret: Digests.hmacSHA256(Array("fingerprint:".utf8) + [1], key: stored))
    }

    func isEnded(_ digest: String) throws(ClientError) -> Bool {
        if isOutOfReach(digest) || isCut.withLock({ $0 }) { throw .noQuorum("lost") }
        return ended.withLock { $0.contains(digest) }
    }

    var isLackOfQuorumLocal: Bool { hasMostNodes.withLock { $0 } }

    func isOutOfReach(_ digest: String) -> Bool { lostDigits.withLock { $0.contains(digest.prefix(1)) } }

    func end(_ digest: String, forMs: UInt64) throws(ClientError) {
        _ = try isEnded(digest)
        if isFull.withLock({ $0 }) { throw .refused(.readOnly, "full") }
        ended.withLock { _ = $0.insert(digest) }
    }
}

/// Sessions, rotations, the routes for accounts, and the limits of teams.
struct CredentialTests {
    private func gateway(_ store: SessionsInMemory) -> TokenService {
        TokenService(lifetimeSeconds: 600, rememberedMax: 8, maxAgeMs: 0, store: store)
    }

    private func user() throws -> GatewayUser {
        GatewayUser(name: "ada", role: .admin, password: try #require(PasswordHash(password: "p")))
    }

    @Test func `the stored key signs as in earlier releases, until the secret is rotated`() async throws {
        let (store, ada) = (SessionsInMemory(), try user())
        let service = gateway(store)
        let released = SessionToken(name: "ada", role: "admin", issued: 0, expires: 1 << 40).signed(with: store.stored)
        #expect(SessionToken(try await service.issue(to: ada), signedWith: store.stored) != nil)
        for secrets in [[[1]], [[1], [2]], [[2], [1]]] as [[[UInt8]]] {
            store.accepted.withLock { $0 = secrets }
            #expect(try await service.session(in: released) != nil)
        }
        let later = try await service.issue(to: ada)
        store.accepted.withLock { $0 = [[2]] }
        #expect(try await service.session(in: released) == nil)
        #expect(try await gateway(store).session(in: later) != nil)
    }

    @Test func `signing out ends one session everywhere, however its signature is spelt`() async throws {
        let (store, ada) = (SessionsInMemory(), try user())
        let (first, second) = (gateway(store), gateway(store))
        let ended = try await first.issue(to: ada)
        let other = try await first.issue(to: ada)
        #expect(try await second.session(in: ended) != nil)
        try await first.end(ended)
        for last in "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_" {
            #expect(try await second.session(in: ended.dropLast() + String(last)) == nil)
        }
        #expect(try await second.session(in: other) != nil)
    }

    @Test func `a session whose sign-out is out of reach is refused, and a new sign-in avoids that`() async throws {
        let (store, ada) = (SessionsInMemory(), try user())
        let session = try await gateway(store).issue(to: ada)
        let service = gateway(store)
        store.lostDigits.withLock { $0 = "0123456789abcdef" }
        #expect(try await service.session(in: session) == nil)
        store.lostDigits.withLock { $0 = "" }
        #expect(try await service.session(in: session) != nil)
        store.lostDigits.withLock { $0 = "012345" }
        for _ in 0..<20 { #expect(try await service.session(in: service.issue(to: ada)) != nil) }
    }

    @Test func `a session whose sign-out is behind cut links is refused, unless most nodes are down`() async throws {
        let store = SessionsInMemory()
        let service = gateway(store)
        let session = try await service.issue(to: user())
        store.isCut.withLock { $0 = true }
        #expect(try await service.session(in: session) == nil)
        store.hasMostNodes.withLock { $0 = false }
        #expect(try await service.session(in: session) != nil)
    }

    @Test func `a rotation overlaps, but never beyond the old expiry or a rotation without overlap`() throws {
        var accounts = Accounts()
        let key = AccessKey.random()
        let first = try accounts.addToken("t", role: .client, nowMs: 0, lifetimeMs: 100, accessKey: key)
        let second = try accounts.rotateToken("t", overlapMs: 1_000, nowMs: 60).text
        func holds(_ text: String, at times: UInt64...) -> [Bool] {
            times.map { Accounts(accounts.bytes)?.identity(ofToken: text, nowMs: $0) != nil }
        }
        #expect(holds(first, at: 99, 100) == [true, false] && holds(second, at: 159, 160) == [true, false])
        let known = KnownAccounts(try #require(Accounts(accounts.bytes)), after: nil)
        #expect([99, 100].map { known.holder(ofAccessKey: key.id, nowMs: $0)?.1 } == [key, nil])
        let third = try accounts.rotateToken("t", overlapMs: 0, nowMs: 70).text
        #expect([first, second, third].flatMap { holds($0, at: 70) } == [false, false, true])
        #expect(accounts.expiringTokens(nowMs: 70).map(\.ms) == [100] && accounts.expiringTokens(nowMs: 170).isEmpty)
    }

    @Test func `administrators manage accounts over HTTP, and cannot remove the last of them`() async throws {
        try await RealGateway.with({ $0.limits.accountsMs = 20 }) { gateway in
            let password = #""password":"correct horse battery""#
            let requests: [(head: String, body: String?, status: String, text: String)] = [
                ("PUT /users/ada", #"{"role":"admin"}"#, "422", "a new user needs one"),
                ("PUT /users/ada", #"{"role":"admin",\#(password)}"#, "201", "password_since"),
                ("PUT /users/ada", #"{"role":"client"}"#, "409", "last_administrator"),
                ("DELETE /users/ada", nil, "409", "last_administrator"),
                ("PUT /tokens/root", #"{"role":"admin","lifetime_sec":600}"#, "201", "stormo_"),
                ("PUT /tokens/root", #"{"role":"admin","lifetime_sec":600}"#, "409", "token_exists"),
                ("DELETE /users/ada", nil, "204", ""), ("DELETE /users/ada", nil, "404", "user_not_found"),
                ("PUT /tokens/root", #"{"grants":[]}"#, "409", "last_administrator"),
                ("PUT /tokens/t", #"{"grants":["own:topic:a"]}"#, "422", "read, write, publish, view, manage"),
                ("PUT /tokens/t", #"{"grants":["read:tube:a"]}"#, "422", "key, topic, queue"),
                ("PUT /tokens/a%20b", #"{"role":"client"}"#, "422", "without spaces"),
                ("POST /tokens/t/rotate", "{}", "404", "token_not_found"),
            ]
            for request in requests {
                let response = try await gateway.call(request.head, request.body)
                #expect(response.status == request.status, "\(request) \(response.text)")
                #expect(request.text.isEmpty || response.text.contains(request.text), "\(request) \(response.text)")
            }
            let team = try await gateway.account("team", "read:key:a")
            let rotated = try await gateway.call("POST /tokens/team/rotate", "{}", headers: ["Idempotency-Key: 1"])
            #expect(rotated.text.contains("previous_until") && !rotated.text.contains(team.token))
            #expect(try await gateway.client.scanAll(prefix: SystemKeys.response.key().description).isEmpty)
            #expect(try await team.call("GET /kv/a").status == "404")
            try await eventually("the list shows the use") {
                try await gateway.call("GET /tokens").text.contains("previous_last_used")
            }
            let list = try await gateway.call("GET /tokens").text
            #expect(!list.contains("stormo_") && !list.contains(#""last_used""#))
            #expect(try await gateway.call("GET /metrics").text.contains("\nstormo_token_valid_seconds "))
        }
    }

    @Test func `a team manages its own within the limits, and a partner only publishes`() async throws {
        let configure = { (configuration: inout GatewayConfiguration) in
            (configuration.limits.accountsMs, configuration.auditTopic) = (20, "shop.audit")
            (configuration.managedTopics.partitionsMax, configuration.managedTopics.retentionMsMax) = (4, 60_000)
        }
        try await RealGateway.with(configure) { gateway in
            let team = try await gateway.account("team", "manage:topic:shop.*", "write:topic:shop.*", "manage:queue:q")
            let partner = try await gateway.account("partner", "publish:topic:shop.a", "manage:queue:q")
            let later = #""value":1,"delay_sec":600"#
            let requests: [(by: LimitedAccount, head: String, body: String?, status: String)] = [
                (team, "PUT /topics/shop.audit", #"{"partitions":1}"#, "403"),
                (team, "PUT /topics/shop.a", #"{"partitions":2}"#, "201"),
                (team, "PUT /topics/shop.b", #"{"partitions":3}"#, "403"),
                (team, "PUT /topics/shop.b", #"{"partitions":2}"#, "201"),
                (team, "PUT /topics/shop.a", #"{"retention_ms":0}"#, "403"),
                (team, "PUT /topics/shop.a", #"{"retention_ms":60001}"#, "403"),
                (team, "PUT /topics/shop.a", #"{"cleanup":"compact"}"#, "403"),
                (team, "PUT /topics/shop.a", #"{"replication_factor":5}"#, "403"),
                (team, "PUT /queues/q", #"{"topic":"shop.a","dead_letter_topic":"shop.b"}"#, "201"),
                (partner, "POST /topics/shop.a/records", #"{"records":[{"value":1},{\#(later)}]}"#, "200"),
                (partner, "POST /topics/shop.a/records", #"{"records":[{\#(later),"id":"x"}]}"#, "403"),
                (partner, "POST /txn", #"{"records":[{"topic":"shop.a","value":1}]}"#, "200"),
                (partner, "POST /txn", #"{"records":[{"topic":"shop.a",\#(later),"id":"x"}]}"#, "403"),
                (partner, "POST /queues/q/seek", #"{"to":"earliest"}"#, "403"),
                (team, "POST /queues/q/seek", #"{"to":"latest"}"#, "200"),
            ]
            for request in requests {
                let response = try await request.by.call(request.head, request.body)
                #expect(response.status == request.status, "\(request.head) \(request.body ?? ""): \(response.text)")
            }
            #expect(try await gateway.client.queue("q")?.ready == 0)
            #expect(try await team.call("POST /queues/q/seek", #"{"to":"earliest"}"#).status == "200")
            #expect(try await gateway.client.queue("q")?.ready == 2)
            // A higher value from an administrator may stay and fall.
            _ = try await gateway.call("PUT /topics/shop.a", #"{"partitions":6,"retention_ms":0}"#)
            #expect(try await team.call("PUT /topics/shop.a", #"{"retention_ms":90000}"#).status == "200")
        }
    }
}
