import Testing

@testable import Gateway

extension Grants {
    init(_ texts: String...) throws { self.init(try texts.map { try Grant($0) }) }
}

struct GrantsTests {
    private func client(_ grants: Grants) -> Identity { Identity(name: "c", role: .admin, grants: grants) }

    @Test(arguments: ["write:key:billing/*", "read:key:energy:p1:latest", "read:topic:*", "write:lock:é", "read:*:*"])
    func aGrantPrintsAsItWasWritten(text: String) throws {
        #expect(try Grant(text, kinds: ResourceKind.builtIn).description == text)
    }

    @Test(arguments: [
        ("billing", "expected VERB:KIND:NAME"), ("write:key", "expected VERB:KIND:NAME"),
        ("admin:key:a", "one of read, write, publish, view, manage"), ("publish:queue:a", "must be topic"),
        ("manage:key:a", "must be topic or queue"), ("view:*:*", "must be topic or queue"),
        ("write:key:", "the name is missing"),
        ("write:keys:a", "one of key, topic, queue, lock"), ("write::a", "one of key"),
        ("write:key:a*b", "only at the end"), ("write:key:a**", "only at the end"),
        ("write:*:*", "the only grant for every kind"), ("read:*:a", "the only grant for every kind"),
        ("read:topic:a/b", "expected letters"), ("read:key:\0lock/*", "byte 0"),
        ("read:key:a,write:key:b", "several grants"), ("read:key:a ", "white space"),
        ("read:key:" + String(repeating: "k", count: 513), "513 bytes"),
    ])
    func aMalformedGrantSaysWhy(text: String, reason: String) {
        let error = #expect(throws: GrantError.self) { try Grant(text, kinds: ResourceKind.builtIn) }
        #expect(error?.description.contains(reason) == true)
    }

    @Test func aGrantPermitsItsKindAndNamesOnly() throws {
        let client = client(try Grants("write:key:a/*", "read:key:b", "read:queue:jobs", "read:key:\u{E9}"))
        #expect(client.role == .open && client.roleName == "limited")
        #expect(client.may(.write, .key, "a/") && client.may(.read, .key, "a/1") && client.may(.read, .key, "b"))
        #expect(!client.may(.read, .key, "a") && !client.may(.read, .key, "b2") && !client.may(.write, .key, "b"))
        #expect(!client.may(.read, .lock, "a/1"))
        #expect(client.may(.consume, .queue, "jobs") && !client.may(.write, .queue, "jobs"))
        #expect(!client.may(.read, .key, "e\u{301}"), "another key, although Swift's strings are equal")
        try client.require(.write, .key, prefix: "a/old/")
        #expect(throws: Problem.self) { try client.require(.write, .key, prefix: "a") }
        #expect(throws: Problem.self) { try client.require(.read, .key, prefix: "b") }
    }

    @Test func readingEverythingDoesNotConsume() throws {
        let client = client(try Grants("read:*:*"))
        #expect(client.may(.read, .queue, "jobs") && client.may(.read, .key, "a"))
        #expect(!client.may(.consume, .queue, "jobs") && !client.may(.write, .key, "a"))
    }

    @Test func readableNamesAreSortedAndDoNotOverlap() throws {
        let client = client(
            try Grants("read:key:c", "write:key:a/*", "read:key:a/*", "read:key:a/b*", "read:key:a", "read:lock:b"))
        func readable(_ prefix: String) -> [String] {
            client.readable(.key, under: Array(prefix.utf8)).map(\.description)
        }
        #expect(readable("") == ["a", "a/*", "c"])
        #expect(readable("a/x") == ["a/x*"] && readable("c") == ["c"] && readable("b") == [])
    }

    @Test func grantsChangeWithoutEverRestoringARole() throws {
        var accounts = Accounts()
        let (a, b) = (try Grant("read:key:a"), try Grant("write:key:b"))
        let token = try accounts.addToken("t", role: .admin, nowMs: 0, lifetimeMs: nil)
        let admin = Identity(name: "t", role: .admin)
        #expect(throws: AccountError.hasRole(admin)) { try accounts.changeGrants(ofToken: "t", .add([a])) }
        #expect(try accounts.changeGrants(ofToken: "t", .replace([b])).texts == ["write:key:b"])
        #expect(try accounts.changeGrants(ofToken: "t", .add([a, b])).texts == ["read:key:a", "write:key:b"])
        let many = try (0..<63).map { try Grant("read:key:\($0)") }
        #expect(throws: AccountError.tooManyGrants(65)) { try accounts.changeGrants(ofToken: "t", .add(many)) }
        #expect(throws: AccountError.self) { try accounts.changeGrants(ofToken: "t", .remove([many[0]])) }
        _ = try accounts.changeGrants(ofToken: "t", .remove([a, b]))
        let left = Accounts(accounts.bytes)?.identity(ofToken: token, nowMs: 0)
        #expect(left == Identity(name: "t", role: .open, grants: Grants([])))
    }

    // MARK: The stored form

    private static func document(token members: String) -> [UInt8] {
        Array(#"{"version":1,"users":[],"tokens":[{"name":"t",\#(members),"digest":"00ff","created_ms":7}]}"#.utf8)
    }

    @Test func accountsOfTheReleaseOpenAndAreWrittenUnchanged() throws {
        let stored = Self.document(token: #""role":"operator""#)
        let accounts = try #require(Accounts(stored))
        #expect(accounts.tokens.map(\.identity) == [Identity(name: "t", role: .operator)])
        #expect(accounts.bytes == stored)
    }

    /// Release 0.1.0 needs version 1 and a role that it knows, or it rejects all accounts. It ignores other members.
    @Test func theReleaseFindsNoRightsInAnAccountWithGrants() throws {
        var accounts = try #require(Accounts(Self.document(token: #""role":"admin""#)))
        _ = try accounts.changeGrants(ofToken: "t", .replace([try Grant("write:key:a/*")]))
        #expect(accounts.bytes == Self.document(token: #""role":"open","grants":["write:key:a/*"]"#))
        #expect(Accounts(accounts.bytes) == accounts)
        let asReleased = Credential.identity(Identity(name: "t", role: .open))
        #expect(throws: Problem.self) { try AccessPolicy.identity(for: .client, showing: asReleased, isOpen: true) }
    }

    @Test(arguments: [#""role":"open""#, #""role":"admin","grants":["delete:key:a",7]"#])
    func droppedOrUnknownGrantsPermitNothing(members: String) throws {
        let accounts = try #require(Accounts(Self.document(token: members)))
        #expect(accounts.tokens.map(\.identity) == [Identity(name: "t", role: .open, grants: Grants([]))])
    }
}
