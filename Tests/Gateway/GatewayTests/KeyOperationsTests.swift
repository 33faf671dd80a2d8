import JSON
import StormoClient
import TestKit
import Testing
import Wire

@testable import Gateway
@testable import GatewayTestKit

/// Increments, new times to live, requests for many keys, and the end of a watch's initial state.
@Suite(.serialized, .timeLimit(.minutes(2))) struct KeyOperationsTests {
    private func results(_ response: HTTPExchange) throws -> [JSONValue] {
        guard case .array(let results)? = response.body?["results"] else {
            Issue.record("no results: \(response.text.prefix(300))")
            return []
        }
        return results
    }

    @Test func concurrentIncrementsOfSeveralClientsEachGetTheirOwnNumber() async throws {
        try await RealGateway.with { gateway in
            try await gateway.withSecondGateway { _, other in
                let counters = try await withThrowingTaskGroup(of: [CounterValue].self) { group in
                    for task in 0..<40 {
                        let client = task.isMultiple(of: 2) ? gateway.client : other
                        group.addTask {
                            var counters: [CounterValue] = []
                            for _ in 0..<25 { counters.append(try await client.increment(Key("n"))) }
                            return counters
                        }
                    }
                    return try await group.reduce(into: []) { $0 += $1 }
                }
                #expect(counters.map(\.value).sorted() == Array(1...1_000))
                // Increments share writes, and a version belongs to one value only.
                let versions = counters.compactMap(\.version)
                #expect(versions.count < 1_000 && Set(versions).count == versions.count)
                #expect(try await gateway.call("GET /kv/n").word("value") == "1000")
            }
        }
    }

    @Test func aReadHonoursIfMatch() async throws {
        try await RealGateway.with { gateway in
            let version = try #require(try await gateway.client.put(Key("a"), Array("1".utf8)).version)
            let cases: [(headers: [String], status: String)] = [
                (["If-Match: \"\(version)\""], "200"), (["If-Match: \"old\", \"\(version)\""], "200"),
                (["If-Match: *"], "200"), (["If-Match: \"old\""], "412"), (["If-Match: W/\"\(version)\""], "412"),
                (["If-Match: \"old\"", "If-None-Match: *"], "412"), (["If-Match: *", "If-None-Match: *"], "304"),
                (["If-Match: unquoted"], "422"),
            ]
            for (headers, status) in cases {
                #expect(try await gateway.call("GET /kv/a", headers: headers).status == status, "\(headers)")
            }
            #expect(try await gateway.call("GET /kv/absent", headers: ["If-Match: *"]).status == "404")
        }
    }

    @Test func anIncrementIsExactOrRefused() async throws {
        try await RealGateway.with { gateway in
            func add(_ amount: String, to key: String = "increment") async throws -> HTTPExchange {
                try await gateway.call("POST /kv/increment", #"{"key":"\#(key)","by":\#(amount)}"#)
            }
            #expect(try await add("9223372036854775805").word("value") == "9223372036854775805")
            #expect(try await add("2.0").word("value") == "9223372036854775807")
            #expect(try await add("1").code == "overflow")
            for amount in ["0.5", "1.00000000000000000001", "9223372036854775808", "\"1\""] {
                #expect(try await add(amount).code == "invalid_body", "\(amount)")
            }
            #expect(try await gateway.call("GET /kv/increment").word("value") == "9223372036854775807")
            _ = try await gateway.call("PUT /kv/text", #"{"value":"7"}"#)
            #expect(try await add("1", to: "text").code == "not_an_integer")
            #expect(try await add("1", to: "\\u0000lock/l").code == "invalid_key")
            for _ in 0..<2 {
                let once = try await gateway.call(
                    "POST /key/increment", #"{"key":"k"}"#, headers: ["Idempotency-Key: a"])
                #expect(once.word("value") == "1", "\(once.text)")
            }
        }
    }

    @Test func aCounterGetsItsTimeToLiveOnceAndExpiresWhileItIsBusy() async throws {
        try await RealGateway.with { gateway in
            let client = gateway.client
            let first = try #require(try await client.increment(Key("a"), ttlMs: 600_000).expiryMs)
            for ttlMs in [nil, 5_000] as [UInt64?] {
                let kept = try #require(try await client.increment(Key("a"), ttlMs: ttlMs).expiryMs)
                #expect(abs(Int64(kept) - Int64(first)) < 10_000)
            }
            try await client.increment(Key("b"))
            #expect(try await gateway.call("POST /kv/increment", #"{"key":"b","ttl":5}"#).word("expires_at") == nil)
            try await client.increment(Key("c"), ttlMs: 1_200)
            try await eventually("it starts again") { try await client.increment(Key("c"), ttlMs: 1_200).value == 1 }
        }
    }

    @Test func aTouchChangesOnlyTheExpiry() async throws {
        try await RealGateway.with { gateway in
            let key = Key("touch")
            let before = try await gateway.client.put(key, [0xFF], ttlMs: 60_000)
            let touched = try await gateway.call("POST /kv/touch", #"{"key":"touch","ttl":3600}"#)
            let stored = try #require(try await gateway.client.get(key))
            #expect(stored.value == [0xFF] && touched.word("version") == stored.version.description)
            #expect(try #require(stored.expiryMs) > (try #require(before.expiryMs)) + 3_000_000)
            #expect(try await gateway.call("POST /kv/touch", #"{"key":"touch"}"#).code == "invalid_body")
            #expect(try await gateway.call("POST /kv/touch", #"{"key":"touch","ttl":null}"#).status == "200")
            #expect(try await gateway.client.get(key).map(\.expiryMs) == .some(nil))
            #expect(try await gateway.call("POST /kv/touch", #"{"key":"none","ttl":5}"#).code == "key_not_found")
            #expect(try await gateway.client.get(Key("none")) == nil)
        }
    }

    @Test func aPrefixIsDeletedInBoundedSteps() async throws {
        try await RealGateway.with { gateway in
            let names = (0..<1_030).map { "p/\($0)" } + ["p", "q"]
            let change = RegisterChange.put(value: [0x31], ttlMs: nil, condition: .none)
            for result in await gateway.client.writeEach(names.map { (Key($0), change) }) { _ = try result.get() }
            for query in ["", "?prefix=", "?prefix=%00lock", "?prefix=p&limit=1001", "?prefix=p&cursor=x"] {
                #expect(try await gateway.call("DELETE /kv\(query)").code == "invalid_parameter", "\(query)")
            }
            await #expect(throws: ClientError.self) { try await gateway.client.deleteKeys(prefix: []) }
            let first = try await gateway.call("DELETE /kv?prefix=p/&limit=10")
            let cursor = try #require(first.word("next_cursor"))
            let second = try await gateway.call("DELETE /kv?prefix=p/&cursor=\(cursor)")
            // Without a cursor, past more than a page of tombstones.
            let third = try await gateway.call("DELETE /kv?prefix=p/")
            #expect([first, second, third].map { $0.word("deleted") } == ["10", "1000", "20"])
            #expect(third.body?["next_cursor"] == .null)
            #expect(try await gateway.client.scanAll(prefix: "").map(\.key) == [Key("p"), Key("q")])
        }
    }

    @Test func `a page of large values ends early, and its cursor leads to the rest`() async throws {
        try await RealGateway.with { gateway in
            let value = Array("\"\(String(repeating: "x", count: 1_000_000))\"".utf8)
            for index in 10..<40 { try await gateway.client.put(Key("big/\(index)"), value) }
            let first = try await gateway.call("GET /kv?prefix=big/")
            let second = try await gateway.call("GET /kv?prefix=big/&cursor=\(try #require(first.word("next_cursor")))")
            let counts = [first, second].map {
                if case .array(let items)? = $0.body?["items"] { items.count } else { 0 }
            }
            #expect((17...25).contains(counts[0]) && counts[0] + counts[1] == 30)
        }
    }

    @Test func eachKeyOfABatchHasItsOwnOutcome() async throws {
        try await RealGateway.with { gateway in
            let version = try #require(try await gateway.client.put(Key("old"), [0x30]).version)
            for name in ["taken", "gone"] { try await gateway.client.put(Key(name), [0x30]) }
            let writes = """
                {"writes":[{"key":"a","value":{"n":1.50},"ttl":60},{"key":"bytes","value_base64":"/w=="},
                {"key":"taken","value":1,"if_absent":true},{"key":"old","value":2,"if_version":"\(version)"},
                {"key":"gone","delete":true},{"key":"none","value":3,"if_version":"x"}]}
                """
            let written = try results(try await gateway.call("POST /kv/batch/write", writes))
            try #require(written.map { $0.word("status") } == ["200", "200", "412", "200", "204", "412"])
            #expect(written[2].word("code") == "precondition_failed" && written[2].word("version") != nil)
            let response = try await gateway.call(
                "POST /kv/batch/read", #"{"keys":["a","bytes","taken","old","gone","none"]}"#)
            let read = try results(response)
            try #require(read.map { $0.word("status") } == ["200", "200", "200", "200", "404", "404"])
            #expect(response.text.contains(#""value":{"n":1.50}"#) && read[0].word("expires_at") != nil)
            #expect(read[0].word("version") == written[0].word("version") && read[1].word("value_base64") == "/w==")
            #expect(read[2].word("value") == "0" && read[3].word("value") == "2" && read[4].word("key") == "gone")
        }
    }

    @Test func aBadOrOversizedBatchChangesNothing() async throws {
        try await RealGateway.with { gateway in
            let many = (0..<1_000).map { #"{"key":"k\#($0)","value":1}"# }.joined(separator: ",")
            for (entry, field) in [
                (#"{"key":"a","value":2}"#, "writes[1].key"), (#"{"key":"b"}"#, "writes[1].value"), ("7", "writes[1]"),
                (#"{"key":"b","value":1,"ttl":0}"#, "writes[1].ttl"),
                (#"{"key":"\u0000b","value":1}"#, "writes[1].key"),
                (#"{"key":"b","delete":true,"value":1}"#, "writes[1].value"), (many, "found 1001"),
            ] {
                let bad = try await gateway.call(
                    "POST /kv/batch/write", #"{"writes":[{"key":"a","value":1},\#(entry)]}"#)
                #expect(bad.status == "422" && bad.text.contains(field), "\(bad.text)")
            }
            #expect(try await gateway.client.scanAll(prefix: "").isEmpty)
            for keys in ["[]", "[1]", #"[""]"#, #"["\u0000lock/l"]"#] {
                #expect(try await gateway.call("POST /kv/batch/read", #"{"keys":\#(keys)}"#).status == "422")
            }
            let full = try results(try await gateway.call("POST /kv/batch/write", #"{"writes":[\#(many)]}"#))
            #expect(full.count == 1_000 && full.allSatisfy { $0.word("status") == "200" })

            try await gateway.client.put(Key("big"), Array(repeating: 0x31, count: 1 << 20))
            let keys = Array(repeating: #""big""#, count: 6).joined(separator: ",")
            let read = try results(try await gateway.call("POST /kv/batch/read", #"{"keys":[\#(keys)]}"#))
            #expect(read.first?.word("status") == "200" && read.count { $0.word("code") == "response_too_large" } == 2)
        }
    }

    @Test func grantsDecideForEveryKeyAndLock() async throws {
        try await RealGateway.with({ $0.limits.accountsMs = 20 }) { gateway in
            let grants = Grants(
                try ["write:key:a/*", "read:key:r", "write:lock:a", "read:lock:r"].map { try Grant($0) })
            let token = try await Accounts.change(in: gateway.client) { accounts throws(AccountError) in
                try accounts.addToken("limited", grants: grants, nowMs: 0, lifetimeMs: nil)
            }
            func status(_ head: String, _ body: String) async throws -> String {
                let headers = ["Authorization: Bearer \(token)", "Content-Type: application/json"]
                return try await HTTPExchange(gateway.port, head, headers: headers, body: Array(body.utf8)).status
            }
            try await eventually("the token is known") { try await status("GET /lock?name=r", "") == "200" }
            for (head, body, expected) in [
                ("POST /kv/increment", #"{"key":"a/n"}"#, "200"), ("POST /key/increment", #"{"key":"r"}"#, "403"),
                ("POST /kv/touch", #"{"key":"a/n","ttl":9}"#, "200"),
                ("POST /kv/touch", #"{"key":"r","ttl":9}"#, "403"),
                ("POST /kv/batch/read", #"{"keys":["a/n","r"]}"#, "200"),
                ("POST /kv/batch/read", #"{"keys":["a/n","b"]}"#, "403"),
                ("POST /kv/batch/write", #"{"writes":[{"key":"a/x","value":1}]}"#, "200"),
                ("POST /kv/batch/write", #"{"writes":[{"key":"a/y","value":1},{"key":"r","delete":true}]}"#, "403"),
                ("DELETE /kv?prefix=a", "", "403"), ("DELETE /kv?prefix=a/x", "", "200"),
                ("POST /lock/acquire", #"{"name":"a","owner":"o"}"#, "200"),
                ("POST /lock/acquire", #"{"name":"r","owner":"o"}"#, "403"), ("GET /lock?name=b", "", "403"),
                ("GET /lock/watch?name=b", "", "403"),
            ] { #expect(try await status(head, body) == expected, "\(head) \(body)") }
            #expect(try await gateway.client.scanAll(prefix: "a/").map(\.key) == [Key("a/n")])
        }
    }

    @Test func aWatchMarksTheEndOfItsInitialStateWhenAsked() async throws {
        try await RealGateway.with { gateway in
            func events(_ query: String, until last: String, headers: [String] = []) async throws -> String {
                await (try gateway.begin("GET /watch?prefix=w/\(query)", headers: headers)).receive(until: last)
            }
            #expect(
                eventFields("event", in: try await events("&synced=true", until: "event: synced")) == [
                    "position", "synced",
                ])
            for name in ["w/a", "w/b"] { try await gateway.client.put(Key(name), [0x31]) }
            let (asked, plain) = (
                try gateway.begin("GET /watch?prefix=w/&synced=true"), try gateway.begin("GET /watch?prefix=w/")
            )
            var (askedText, plainText) = ("", "")
            askedText = await asked.receive(until: "event: synced")
            plainText = await plain.receive(until: "w/b")
            let position = try #require(eventFields("id", in: askedText).last)
            try await gateway.client.put(Key("w/c"), [0x31])
            askedText += await asked.receive(until: "w/c")
            plainText += await plain.receive(until: "w/c")
            #expect(eventFields("event", in: askedText) == ["position", "put", "put", "synced", "put"])
            #expect(eventFields("event", in: plainText) == ["position", "put", "put", "put"])
            let resumed = try await events("&synced=true", until: "w/c", headers: ["Last-Event-ID: \(position)"])
            // A resumed watch may repeat the changes of its last moments, but never the end of its initial state.
            let names = eventFields("event", in: resumed)
            #expect(names.starts(with: ["position", "synced"]) && Set(names.dropFirst(2)) == ["put"])
            let lost = try await events("&synced=true", until: "event: synced", headers: ["Last-Event-ID: unknown"])
            #expect(eventFields("event", in: lost) == ["reset", "put", "put", "put", "synced"])
        }
    }
}
