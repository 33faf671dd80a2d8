import JSON
import StormoClient
import Testing

@testable import GatewayTestKit

struct KeyPageTests {
    /// The folders and then the keys of all pages.
    private func entries(_ query: String, for account: LimitedAccount) async throws -> [String] {
        var (folders, keys) = ([String](), [String]())
        var next: String? = ""
        while let cursor = next {
            let page = try await account.call("GET /kv?delimiters=/:&\(query)&cursor=\(cursor)")
            try #require(page.status == "200", "\(page.text)")
            if case .array(let items)? = page.body?["items"] { keys += items.compactMap { $0.word("key") } }
            if case .array(let names)? = page.body?["folders"] {
                for case .string(let name) in names { folders.append(name) }
            }
            next = page.word("next_cursor")
        }
        return folders + keys
    }

    @Test func `each folder with a readable key is listed once, at any page size`() async throws {
        try await RealGateway.with { gateway in
            let carts: [String] = (0..<300).map { "cart/\($0)" }
            let keys = carts + ["a", "cart", "cart0", "gone/1", "u:", "u:1/x", "u:1/y", "u:2", "u:3/x", "z"]
            let writes = keys.map { #"{"key":"\#($0)","value":1}"# }.joined(separator: ",")
            _ = try await gateway.call("POST /kv/batch/write", #"{"writes":[\#(writes)]}"#)
            for key in ["gone/1", "cart/0", "cart/1"] { _ = try await gateway.call("DELETE /kv/\(key)") }
            let all = try await gateway.account("all", "read:key:*")
            let few = try await gateway.account("few", "read:key:u:1/*", "read:key:u:2", "read:key:z")
            for limit in [1, 2, 3, 20, 1_000] {
                #expect(try await entries("limit=\(limit)", for: all) == ["cart/", "u:", "a", "cart", "cart0", "z"])
                #expect(try await entries("limit=\(limit)&prefix=u:", for: all) == ["u:1/", "u:3/", "u:", "u:2"])
                #expect(try await entries("limit=\(limit)", for: few) == ["u:", "z"])
                #expect(try await entries("limit=\(limit)&prefix=u:", for: few) == ["u:1/", "u:2"])
            }
            #expect(try await gateway.call("GET /kv?delimiters=%C3%BC").status == "422")
            #expect(try await gateway.call("GET /kv").text.contains("folders") == false)
        }
    }
}
