import HTTPTypes
import JSON
import StormoClient
import Testing
import Wire
import WireTransport

@testable import Gateway
@testable import GatewayTestKit

/// Whatever a route returns, the matching write takes, and stores the same again.
@Suite(.serialized, .timeLimit(.minutes(3))) struct RoundTripTests {
    /// Bytes that programs store, and what a reader over HTTP sees of them.
    private static let values: [(bytes: [UInt8], shown: String)] = [
        (Array(#"{"n": 1.50}"#.utf8), #""value":{"n": 1.50},"#), (Array("hello".utf8), #""value":"hello","#),
        (Array("\"hello\"".utf8), #""value":"hello","#), ([0x80, 0x00], #""value":null,"value_base64":"gAA=""#),
        ([], #""value":"","value_base64":"""#), (Array("null".utf8), #""value":null,"#),
        (Array("01".utf8), #""value":"01","#),
    ]

    @Test func keysCanBeWrittenAsTheyWereRead() async throws {
        try await RealGateway.with { gateway in
            for (bytes, shown) in Self.values {
                try await gateway.client.put(Key("a"), bytes)
                let read = try await gateway.call("GET /kv/a")
                #expect(read.text.contains(shown), "\(bytes): \(read.text)")
                let written = try await gateway.call("PUT /kv/b", read.text)
                #expect(written.status == "200", "\(written.text)")
                #expect(try await gateway.client.get(Key("b"))?.value == bytes, "\(read.text)")

                // What a compare-and-set says to be there can be expected the next time.
                let refused = try await gateway.call("POST /kv/cas", #"{"key":"b","old":"another","new":1}"#)
                #expect(refused.status == "409", "\(refused.text)")
                let first = try #require(refused.text.firstRange(of: "\"current"))
                let next = try #require(refused.text.firstRange(of: ",\"version\""))
                let current = refused.text[first.lowerBound..<next.lowerBound].replacing("\"current", with: "\"old")
                let applied = try await gateway.call("POST /kv/cas", #"{"key":"b","new":1,"# + current + "}")
                #expect(applied.status == "200", "\(current): \(applied.text)")
            }
            // As it was put in the report of a fault.
            let put = try await gateway.call("PUT /kv/c", #"{"value":null,"value_base64":"aGVsbG8="}"#)
            #expect(put.status == "200")
            #expect(try await gateway.client.get(Key("c"))?.value == Array("hello".utf8))
            for body in [#"{"value":"x","value_base64":"aGVsbG8="}"#, #"{"value_base64":"?"}"#, "{}"] {
                let answer = try await gateway.call("PUT /kv/c", body)
                #expect(answer.status == "422" && answer.code == "invalid_body", "\(body): \(answer.text)")
            }
        }
    }

    /// 0xFF is read as base 64 alone. 0x01 is valid UTF-8 with the longest escape, and is read in both forms.
    @Test(arguments: [0xFF, 0x01] as [UInt8]) func theLargestValuesCanBeWrittenBack(_ byte: UInt8) async throws {
        try await RealGateway.with { gateway in
            let value = [UInt8](repeating: byte, count: WireLimits.valueBytesMax)
            try await gateway.client.put(Key("a"), value)
            let written = try await gateway.call("PUT /kv/b", try await gateway.call("GET /kv/a").text)
            #expect(written.status == "200", "\(written.text)")
            let isCopy = try await gateway.client.get(Key("b"))?.value == value
            #expect(isCopy)

            #expect(try await gateway.call("PUT /topics/t", #"{"partitions":1}"#).status == "201")
            let record = Record(key: nil, value: Array(value.dropLast(64)), timestampMs: 1)
            try await gateway.client.publish(toExisting: "t", [record])
            let read = try await gateway.call("GET /topics/t/records?partition=0")
            let published = try await gateway.call("POST /topics/t/records", read.text)
            #expect(published.status == "200", "\(published.text)")
            let copies = try await gateway.client.fetch("t", partition: 0, offset: 1).records
            let isSame = copies.map(\.record.value) == [record.value]
            #expect(isSame)
        }
    }

    @Test func aLargeBodyStoresNoMoreThanOneValue() async throws {
        try await RealGateway.with({ $0.limits.largeBodiesMax = 1 }) { gateway in
            let half = String(repeating: "x", count: 600_000)
            for (head, body) in [
                ("PUT /kv/a", #"{"value":"\#(half)\#(half)"}"#),
                ("POST /kv/cas", #"{"key":"a","old":null,"new":"\#(half)\#(half)"}"#),
                ("POST /topics/t/records", #"{"records":[{"value":"\#(half)"},{"value":"\#(half)"}]}"#),
            ] {
                #expect(try await gateway.call(head, body).code == "body_too_large", "\(head)")
            }
            // A request that has been asked for its body holds the only place.
            let holder = try #require(HTTPSocket(port: gateway.port))
            let large = ["Content-Type: application/json", "Content-Length: 2000000", "Expect: 100-continue"]
            holder.send("PUT /kv/a HTTP/1.1\r\nHost: localhost\r\n\(large.joined(separator: "\r\n"))\r\n\r\n")
            #expect(await holder.receive(until: "\r\n\r\n").contains(" 100 "))
            #expect(try await gateway.call("PUT /kv/a", headers: large).code == "overloaded")
            #expect(try await gateway.call("PUT /kv/a", #"{"value":1}"#).status == "200")
            holder.finish()
        }
    }

    @Test func aKeyKeepsTheTimeItHasToLive() async throws {
        try await RealGateway.with { gateway in
            #expect(try await gateway.call("PUT /kv/a", #"{"value":1,"ttl":3600}"#).status == "200")
            let read = try await gateway.call("GET /kv/a")
            #expect(try await gateway.call("PUT /kv/b", read.text).status == "200")
            let a = try await gateway.client.get(Key("a"))
            let b = try await gateway.client.get(Key("b"))
            let apart = try #require(a?.expiryMs).distance(to: try #require(b?.expiryMs))
            #expect(abs(apart) < 60_000)
            let passed = try await gateway.call("PUT /kv/b", #"{"value":1,"expires_at":"2020-01-01T00:00:00Z"}"#)
            #expect(passed.status == "422" && passed.text.contains("expires_at"), "\(passed.text)")
            // Lists say it too, so that what they have can be written back.
            let listed = try await gateway.call("GET /kv?prefix=a")
            #expect(listed.text.contains("expires_at"), "\(listed.text)")
        }
    }

    @Test func deletedKeysLeaveNoGapsInLists() async throws {
        try await RealGateway.with { gateway in
            for name in 10..<22 { try await gateway.client.put(Key("p\(name)"), Array("1".utf8)) }
            for name in 10..<20 { try await gateway.client.delete(Key("p\(name)")) }
            let first = try await gateway.call("GET /kv?prefix=p&limit=1")
            #expect(first.text.contains(#""p20""#) && !first.text.contains(#""p21""#), "\(first.text)")
            let all = try await gateway.call("GET /kv?prefix=p&limit=3")
            #expect(all.text.contains(#""p21""#) && all.text.contains(#""next_cursor":null"#), "\(all.text)")
        }
    }

    @Test func aMisspeltTimeToLiveIsRefused() async throws {
        try await RealGateway.with { gateway in
            for body in [#"{"value":1,"ttl":60}"#, #"{"value":1,"ttl_sec":60}"#] {
                #expect(try await gateway.call("PUT /kv/a", body).text.contains("expires_at"), "\(body)")
            }
            let lock = try await gateway.call("POST /lock/acquire", #"{"name":"l","owner":"o","ttl":3600}"#)
            #expect(lock.status == "200", "\(lock.text)")
            let held = try await gateway.client.get(StormoClient.lockKey("l"))
            #expect(try #require(held?.expiryMs) > SystemClock.wallMs + 3_000_000)
            for (call, body) in [
                ("PUT /kv/a", #"{"value":1,"tll":60}"#), ("POST /kv/cas", #"{"key":"a","old":1,"new":2,"tll":60}"#),
                ("POST /lock/acquire", #"{"name":"m","owner":"o","tll":60}"#),
            ] {
                let answer = try await gateway.call(call, body)
                #expect(answer.status == "422" && answer.text.contains("tll"), "\(call): \(answer.text)")
            }
        }
    }

    @Test func aPlaceBeyondTheEndIsNoPlace() async throws {
        try await RealGateway.with { gateway in
            let made = try await gateway.call("PUT /topics/t", #"{"partitions":1,"replication_factor":1}"#)
            #expect(made.status == "201", "\(made.text)")
            try await gateway.client.publish(
                toExisting: "t", [1, 2].map { Record(key: nil, value: [$0], timestampMs: 0) })
            #expect(try await gateway.call("GET /topics/t/records?partition=0&offset=2").status == "200")
            let beyond = try await gateway.call("GET /topics/t/records?partition=0&offset=3")
            #expect(beyond.status == "410" && beyond.text.contains(#""first_offset":0"#), "\(beyond.text)")
        }
    }

    @Test func recordsCanBePublishedAsTheyWereRead() async throws {
        try await RealGateway.with { gateway in
            let keys: [[UInt8]?] = [nil, Array("k".utf8), [0xFF], []]
            let headers = [
                Record.Header(name: "twice", value: [0x61]), Record.Header(name: "one", value: Array("è".utf8)),
                Record.Header(name: "twice", value: [0x62]), Record.Header(name: "raw", value: [0xC0]),
                Record.Header(name: "raw", value: [0x61]),
            ]
            var records: [Record] = []
            for key in keys {
                for (bytes, _) in Self.values {
                    records.append(
                        Record(
                            key: key, value: bytes, headers: headers,
                            timestampMs: 1_700_000_000_123 + UInt64(records.count)))
                }
            }
            for topic in ["from", "to"] {
                let made = try await gateway.call("PUT /topics/\(topic)", #"{"partitions":1,"replication_factor":1}"#)
                #expect(made.status == "201", "\(made.text)")
            }
            try await gateway.client.publish(toExisting: "from", records)
            let read = try await gateway.call("GET /topics/from/records?partition=0")
            let published = try await gateway.call("POST /topics/to/records", read.text)
            #expect(published.status == "200", "\(published.text)")
            let copies = try await gateway.client.fetch("to", partition: 0, offset: 0).records.map(\.record)
            #expect(copies.count == records.count)
            for (copy, record) in zip(copies, records) {
                #expect(copy.key == record.key && copy.value == record.value && copy.timestampMs == record.timestampMs)
                for name in ["twice", "one", "raw"] {
                    #expect(copy.headers.filter { $0.name == name } == headers.filter { $0.name == name })
                }
            }
        }
    }

    @Test func nullDeletesAKeyOfACompactedTopic() async throws {
        try await RealGateway.with { gateway in
            let made = try await gateway.call(
                "PUT /topics/t", #"{"partitions":1,"replication_factor":1,"cleanup":"compact"}"#)
            #expect(made.status == "201", "\(made.text)")
            let published = try await gateway.call(
                "POST /topics/t/records",
                #"{"records":[{"key":"k","value":1},{"key":"k","value":null},{"value":null}]}"#)
            #expect(published.status == "200", "\(published.text)")
            // A record with a key and no value is what compaction knows as a deletion.
            let values = try await gateway.client.fetch("t", partition: 0, offset: 0).records.map(\.record.value)
            #expect(values == [Array("1".utf8), [], Array("null".utf8)])
            let read = try await gateway.call("GET /topics/t/records?partition=0&offset=1&limit=1")
            #expect(read.text.contains(#""key":"k","value":null,"headers""#), "\(read.text)")
        }
    }

    @Test func topicsCanBeSetAsTheyWereRead() async throws {
        try await RealGateway.with { gateway in
            let made = try await gateway.call(
                "PUT /topics/a", #"{"partitions":3,"replication_factor":1,"retention_ms":5000,"cleanup":"compact"}"#)
            #expect(made.status == "201", "\(made.text)")
            let read = try await gateway.call("GET /topics/a")
            let copied = try await gateway.call("PUT /topics/b", read.text)
            #expect(
                copied.status == "201" && copied.body?["configuration"] == read.body?["configuration"], "\(copied.text)"
            )
        }
    }

    @Test func conditionsMayNameSeveralVersions() async throws {
        try await RealGateway.with { gateway in
            let first = try await gateway.client.put(Key("a"), [0x31]).version?.description ?? ""
            let lists = ["\"x\", \"\(first)\"", "\"x\"\r\nIf-Match: \"\(first)\""]
            for list in lists {
                try await gateway.client.delete(Key("a"))
                let present = try await gateway.client.put(Key("a"), [0x31]).version?.description ?? ""
                let header = "If-Match: \(list.replacing(first, with: present))"
                let taken = try await gateway.call("PUT /kv/a", #"{"value":2}"#, headers: [header])
                #expect(taken.status == "200", "\(header): \(taken.text)")
                let late = try await gateway.call("PUT /kv/a", #"{"value":3}"#, headers: [header])
                #expect(late.status == "412", "\(header): \(late.text)")
            }
            let version = try await gateway.client.get(Key("a"))?.version.description ?? ""
            let weak = try await gateway.call("DELETE /kv/a", headers: ["If-Match: W/\"\(version)\""])
            #expect(weak.status == "412" && weak.text.contains("weak ETag"), "\(weak.text)")
        }
    }

    @Test func aWatchGoesOnBehindTheEventThatTheQueryNames() async throws {
        try await RealGateway.with { gateway in
            func watch(_ query: String) throws -> HTTPSocket {
                let socket = try #require(HTTPSocket(port: gateway.port))
                socket.send("GET /watch?prefix=w/\(query) HTTP/1.1\r\nHost: localhost\r\n\r\n")
                return socket
            }
            try await gateway.client.put(Key("w/a"), [0x31])
            let first = await (try watch("")).receive(until: "\"value\":1")
            let id = try #require(first.split(whereSeparator: \.isNewline).last { $0.hasPrefix("id: ") }?.dropFirst(4))
            try await gateway.client.put(Key("w/b"), [0x32])
            let rest = await (try watch("&last_event_id=\(id)")).receive(until: "\"value\":2")
            #expect(!rest.contains("\"value\":1") && !rest.contains("event: reset"), "\(rest)")
            // The position of a stream that has said nothing yet is the beginning.
            let all = await (try watch("&last_event_id=0")).receive(until: "\"value\":2")
            #expect(all.contains("\"value\":1") && !all.contains("event: reset"), "\(all)")
        }
    }

    @Test func eventStreamsDeclareTheirCharset() async throws {
        try await RealGateway.with { gateway in
            #expect(try await gateway.call("PUT /topics/t", #"{"partitions":1}"#).status == "201")
            for head in ["GET /watch", "HEAD /watch", "GET /topics/t/stream"] {
                let socket = try #require(HTTPSocket(port: gateway.port))
                socket.send("\(head) HTTP/1.1\r\nHost: localhost\r\n\r\n")
                let answer = try HTTPExchange(await socket.receive(until: "\r\n\r\n"))
                #expect(answer.headers.contains("content-type: text/event-stream; charset=utf-8"), "\(head)")
            }
        }
    }

    @Test func aPublishThatIsPartlyInSaysWhich() throws {
        let outcome = PublishOutcome(
            places: [(0, 7), (0, 0), (0, 0)].map { RecordPosition(partition: $0, offset: $1) },
            failures: [
                .init(records: [1], error: .noQuorum("too few")),
                .init(records: [2], error: .outcomeUnknown("silence")),
            ])
        let problem = RecordRoutes.problem(try #require(outcome.error), outcome)
        #expect(problem.status == .gatewayTimeout && problem.retryAfterSeconds == nil)
        let text = String(decoding: problem.body(instance: ""), as: UTF8.self)
        #expect(
            text.contains(#""code":"outcome_unknown","offsets":[{"partition":0,"offset":7},null,"unknown"]"#), "\(text)"
        )
        // When none is in, all of them can be published again.
        let none = PublishOutcome(count: 2, error: .noQuorum("too few"))
        let refusal = RecordRoutes.problem(try #require(none.error), none)
        #expect(refusal.status == .serviceUnavailable && refusal.retryAfterSeconds == 1 && refusal.members == nil)
    }
}
