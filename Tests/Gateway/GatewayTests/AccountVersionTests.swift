import Testing

@testable import GatewayTestKit

struct AccountVersionTests {
    private let password = #"{"password":"correct horse battery"}"#

    @Test(arguments: [
        ("PUT /users/bea", #"{"role":"operator","password":"correct horse battery"}"#),
        ("PUT /tokens/shop", #"{"role":"operator"}"#),
    ])
    func `a conditional write changes only the account that was read`(head: String, body: String) async throws {
        try await RealGateway.with { gateway in
            #expect(try await gateway.call(head, body, headers: ["If-Match: *"]).status == "412")
            let created = try await gateway.call(head, body, headers: ["If-None-Match: *"])
            #expect(try await gateway.call(head, body, headers: ["If-None-Match: *"]).status == "412")
            let version = try #require(created.word("version"))
            let condition = ["If-Match: \"\(version)\""]
            let demoted = try await gateway.call(head, #"{"role":"client"}"#, headers: condition)
            #expect(demoted.status == "200")
            let stale = try await gateway.call(head, body, headers: condition)
            #expect(stale.status == "412")
            #expect(stale.word("version") == demoted.word("version"))
        }
    }

    @Test func `a password alone keeps the rights, and adds no user`() async throws {
        try await RealGateway.with { gateway in
            #expect(try await gateway.call("PUT /users/bea", password).status == "422")
            let body = #"{"grants":["read:key:a"],"password":"the first password"}"#
            let created = try await gateway.call("PUT /users/bea", body)
            let changed = try await gateway.call("PUT /users/bea", password)
            #expect(changed.text.contains(#""grants":["read:key:a"]"#))
            #expect(changed.word("version") != created.word("version"))
            #expect(try await gateway.call("PUT /users/bea", "{}").status == "422")
            #expect(try await gateway.call("PUT /tokens/shop", password).status == "422")
        }
    }
}
