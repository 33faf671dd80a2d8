import JSON
import StormoClient
import TestKit
import Testing
import Wire

@testable import Gateway
@testable import GatewayTestKit

/// The routes of work queues, against a node that really runs.
@Suite(.serialized, .timeLimit(.minutes(3))) struct QueueRoutesTests {
    @Test func queuesAreCreatedListedAndDeleted() async throws {
        try await RealGateway.with { gateway in
            let early = try await gateway.call("PUT /queues/a", #"{"topic":"jobs"}"#)
            #expect(early.status == "404" && early.code == "topic_not_found", "\(early.text)")
            try await gateway.createJobs(values: 3)
            let created = try await gateway.call("PUT /queues/a", #"{"topic":"jobs"}"#)
            #expect(created.status == "201" && created.headers.contains("location: /queues/a"), "\(created.text)")
            let defaults = """
                {"name":"a","topic":"jobs","ack_wait_sec":30,"max_attempts":5,"backoff_sec":[1,10,60],"ordered":false,\
                "dead_letter_topic":"a.dead","ready":3,"in_flight":0,"delayed":0,"dead":0,"lost":0,"oldest_ready_age_sec":
                """
            #expect(created.text.hasPrefix(defaults))
            #expect(try await gateway.call("PUT /queues/a", #"{"topic":"jobs"}"#).status == "200")
            let other = try await gateway.call("PUT /queues/a", #"{"topic":"jobs","ordered":true}"#)
            #expect(other.status == "409" && other.code == "queue_exists", "\(other.text)")
            let latest = try await gateway.call("PUT /queues/b", #"{"topic":"jobs","from":"latest"}"#)
            #expect(latest.body?["ready"]?.integer == 0, "\(latest.text)")

            let first = try await gateway.call("GET /queues?limit=1")
            #expect(first.strings("items", "name") == ["a"])
            let second = try await gateway.call(
                "GET /queues?limit=2&cursor=\(first.body?["next_cursor"]?.string ?? "")")
            #expect(second.strings("items", "name") == ["b", "q"] && second.body?["next_cursor"] == .null)
            #expect(try await gateway.call("GET /cluster").strings("queues", "name") == ["a", "b", "q"])
            #expect(
                try await gateway.call("GET /metrics").text.contains("stormo_queue_ready_messages{queue=\"a\"} 3\n"))

            for _ in 0..<2 { #expect(try await gateway.call("DELETE /queues/a").status == "204") }
            #expect(try await gateway.call("GET /queues/a").code == "queue_not_found")
            #expect(try await gateway.call("POST /queues/a/receive", "{}").code == "queue_not_found")
        }
    }

    @Test func messagesAreAcknowledgedRetriedAndRejected() async throws {
        try await RealGateway.with { gateway in
            try await gateway.createJobs(values: 0)
            let records =
                #"{"records":[{"key":"k","value":{"n":1},"headers":{"h":"x"},"timestamp":1},{"value":2},{"value":3}]}"#
            #expect(try await gateway.call("POST /topics/jobs/records", records).status == "200")
            let received = try await gateway.call("POST /queues/q/receive", #"{"max":10}"#)
            let receipts = received.strings("messages", "receipt")
            try #require(receipts.count == 3, "\(received.text)")
            let first = """
                {"receipt":"\(receipts[0])","attempt":1,"partition":0,"offset":0,"timestamp":"1970-01-01T00:00:01.000Z",\
                "key":"k","value":{"n":1},"headers":{"h":"x"},"id":"0@0","queue":"q"}
                """
            #expect(received.text.contains(first))
            #expect(try await gateway.receive(#"{"wait_ms":20}"#).isEmpty)

            #expect(try await gateway.settle("extend", receipts, #","ack_wait_sec":60"#).text == #"{"stale":[]}"#)
            for _ in 0..<2 { #expect(try await gateway.settle("ack", [receipts[0]]).text == #"{"stale":[]}"#) }
            #expect(try await gateway.settle("nack", [receipts[1]], #","delay_sec":3600"#).status == "200")
            #expect(try await gateway.settle("reject", [receipts[2]], #","reason":"no address""#).status == "200")
            #expect(
                try await gateway.call("GET /queues/q").text.contains(#""ready":0,"in_flight":0,"delayed":1,"dead":1"#))
            let dead = try await gateway.call("GET /topics/q.dead").body?["partitions"]?.elements ?? []
            var letters = ""
            for index in dead.indices {
                letters += try await gateway.call("GET /topics/q.dead/records?partition=\(index)").text
            }
            #expect(letters.contains(#""value":3"#) && letters.contains(#""dead-letter-reason":"no address""#))
        }
    }

    @Test func staleForeignAndMadeUpReceiptsSettleNothing() async throws {
        try await RealGateway.with { gateway in
            try await gateway.createJobs(values: 1)
            try await gateway.client.createQueue("other", QueueConfiguration(topic: "jobs"))
            let foreign = try #require(try await gateway.client.receive(from: "other").first).receipt.description
            let expired = try await gateway.receive(#"{"ack_wait_sec":0.1}"#)
            let again = try await gateway.call("POST /queues/q/receive", #"{"wait_ms":15000}"#)
            #expect(again.body?["messages"]?.elements.first?["attempt"]?.integer == 2, "\(again.text)")
            let valid = again.strings("messages", "receipt")
            #expect(try await gateway.settle("ack", expired).body?["stale"] == .array(expired.map { .string($0) }))
            for bad in [foreign, "made-up", "", String(repeating: "0", count: foreign.count)] {
                let refused = try await gateway.settle("ack", valid + [bad])
                #expect(refused.status == "422" && refused.code == "invalid_receipt", "\(refused.text)")
                #expect(refused.strings("errors", "field") == ["receipts[1]"])
            }
            #expect(try await gateway.client.queue("q")?.inFlight == 1)
        }
    }

    @Test func invalidRequestsNameTheirFields() async throws {
        let tooMany = Array(repeating: "\"r\"", count: QueueLimits.batchMax + 1).joined(separator: ",")
        let cases: [(head: String, body: String, fields: [String])] = [
            ("PUT /queues/a:b", #"{"topic":"jobs"}"#, ["name"]),
            ("PUT /queues/a", #"{"topic":"jobs","ack_wait_sec":0}"#, ["ack_wait_sec"]),
            ("PATCH /queues/q", #"{"max_attempts":0}"#, ["max_attempts"]),
            ("POST /queues/q/receive", #"{"ack_wait_sec":0}"#, ["ack_wait_sec"]),
            ("PUT /queues/a", #"{"topic":"jobs","owns_topic":true}"#, ["topic"]),
            ("PUT /queues/a", #"{"topik":"jobs"}"#, ["topik", "topic"]),
            ("PUT /queues/a", #"{"topic":"jobs","dead_letter_topic":"jobs"}"#, ["dead_letter_topic"]),
            (
                "PUT /queues/a",
                #"{"topic":"a b","ack_wait_sec":-1,"max_attempts":-1,"backoff_sec":[-1],"ordered":1,"from":"now"}"#,
                ["topic", "from", "ack_wait_sec", "max_attempts", "backoff_sec", "ordered"]
            ),
            (
                "POST /queues/q/receive", #"{"max":1001,"wait_ms":60001,"ack_wait_sec":1e300}"#,
                ["max", "wait_ms", "ack_wait_sec"]
            ),
            ("POST /queues/q/ack", "{\"receipts\":[\(tooMany)]}", ["receipts"]),
            ("POST /queues/q/nack", #"{"receipts":[7],"delay_sec":-1}"#, ["receipts[0]", "delay_sec"]),
            ("POST /queues/q/reject", #"{"receipts":[]}"#, ["reason"]),
        ]
        try await RealGateway.with { gateway in
            try await gateway.createJobs(values: 1)
            for (head, body, fields) in cases {
                let refused = try await gateway.call(head, body)
                #expect(
                    refused.status == "422" && refused.strings("errors", "field") == fields, "\(head): \(refused.text)")
            }
            #expect(try await gateway.client.queues().map(\.ready) == [1])
        }
    }

    @Test func aQueueFollowsAddedPartitionsAndReportsADeletedTopic() async throws {
        try await RealGateway.with { gateway in
            try await gateway.createJobs(values: 0)
            #expect(try await gateway.receive("{}").isEmpty)
            #expect(try await gateway.call("PUT /topics/jobs", #"{"partitions":3}"#).status == "200")
            try await gateway.client.publish("jobs", (0..<30).map { Record(key: [$0], value: [0x31], timestampMs: 1) })
            var receipts: [String] = []
            await eventually("the records of all partitions arrive") {
                receipts += (try? await gateway.receive(#"{"max":100,"wait_ms":500}"#)) ?? []
                return receipts.count == 30
            }
            #expect(try await gateway.call("DELETE /topics/jobs").status == "204")
            await eventually("the queue refuses to deliver") {
                let refused = try? await gateway.call("POST /queues/q/receive", "{}")
                return refused?.status == "409" && refused?.code == "topic_deleted"
            }
            #expect(try await gateway.call("GET /queues/q").body?["topic_deleted"] == .bool(true))
        }
    }

    @Test func waitingReceiversAreBoundedApartAndEndWhenTheirClientLeaves() async throws {
        try await RealGateway.with({ ($0.limits.requestsInFlightMax, $0.limits.clientSharePercent) = (2, 50) }) {
            gateway in
            try await gateway.createJobs(values: 0)
            let token = try await gateway.token("worker", "read:queue:q")
            let leaving = try await gateway.beginWait(as: "an-admin-token", makingWaiting: 1)
            let refused = try await gateway.call("POST /queues/q/receive", #"{"wait_ms":60000}"#)
            #expect(refused.code == "overloaded" && refused.text.contains("one client"), "\(refused.text)")
            let staying = try await gateway.beginWait(as: token, makingWaiting: 2)
            #expect(try await gateway.call("GET /queues/q").status == "200")

            leaving.finish()
            #expect(await leaving.receive().hasSuffix(#"{"messages":[]}"#))
            #expect(try await gateway.call("POST /topics/jobs/records", #"{"records":[{"value":7}]}"#).status == "200")
            #expect(await staying.receive().contains(#""attempt":1,"#))
        }
    }

    @Test func aGatewayThatDrainsEndsItsWaits() async throws {
        try await RealGateway.with { node in
            try await node.createJobs(values: 0)
            var waiting: HTTPSocket?
            try await withGateway(seeds: node.client.configuration.seeds, { $0.adminToken = "an-admin-token" }) {
                port in
                waiting = try await RealGateway(port: port, client: node.client).beginWait(
                    as: "an-admin-token", makingWaiting: 1)
            }
            // The test's gateway loses its client at the same moment, so either of the two may end the wait.
            let answer = try HTTPExchange(await #require(waiting).receive())
            #expect(answer.text == #"{"messages":[]}"# || answer.code == "shutting_down", "\(answer.text)")
        }
    }

    @Test func aLiveQueueIsChangedAndItsDeadLettersReturn() async throws {
        try await RealGateway.with { gateway in
            try await gateway.createJobs(values: 3)
            let limited = try await gateway.call("PATCH /queues/q", #"{"max_run_sec":600,"max_attempts":9}"#)
            #expect(limited.body?["max_run_sec"]?.integer == 600, "\(limited.text)")
            let unlimited = try await gateway.call("PATCH /queues/q", #"{"max_run_sec":null}"#)
            #expect(unlimited.body?["max_run_sec"] == .null && unlimited.body?["max_attempts"]?.integer == 9)
            #expect(try await gateway.call("PUT /queues/q", #"{"topic":"jobs"}"#).body?["max_attempts"]?.integer == 9)
            #expect(try await gateway.call("PATCH /queues/q", #"{"ordered":true}"#).status == "422")

            let first = try await gateway.call("POST /receive", #"{"queues":["q"]}"#).strings("messages", "receipt")
                .joined()
            let rest = try await gateway.call("POST /queues/q/receive", #"{"max":9,"ack":["\#(first)"]}"#)
            #expect(rest.text.hasSuffix(#""stale":[]}"#), "\(rest.text)")
            let page = try await gateway.call("GET /queues/q/messages?state=in_flight&limit=1")
            let next = try await gateway.call(
                "GET /queues/q/messages?state=in_flight&cursor=\(page.body?["next_cursor"]?.string ?? "")")
            #expect(page.strings("items", "id") + next.strings("items", "id") == ["0@1", "0@2"])

            _ = try await gateway.settle("reject", rest.strings("messages", "receipt"), #","reason":"bad""#)
            #expect(
                try await gateway.call("GET /queues/q/messages?state=dead").strings("items", "reason") == [
                    "bad", "bad",
                ])
            #expect(try await gateway.call("POST /queues/q/redrive", #"{"ids":["one"]}"#).status == "422")
            #expect(try await gateway.call("POST /queues/q/discard", #"{"ids":[]}"#).body?["count"]?.integer == 0)
            #expect(try await gateway.call("POST /queues/q/discard", #"{"until":"now"}"#).status == "422")
            let dead = try await gateway.call("GET /queues/q/messages?state=dead")
            #expect(dead.strings("items", "dead_at").count == 2)
            let until = try #require(dead.body?["until"]?.string)
            #expect(
                try await gateway.call("POST /queues/q/redrive", #"{"ids":["0@2"],"until":"\#(until)"}"#).text
                    == #"{"count":1,"more":false,"until":"\#(until)"}"#)
            #expect(try await gateway.call("POST /queues/q/receive", "{}").strings("messages", "id") == ["0@2"])
            #expect(try await gateway.call("GET /queues/q").body?["dead_open"]?.integer == 1)
        }
    }

    @Test func grantsCoverTheQueueItsTopicAndItsDeadLetters() async throws {
        try await RealGateway.with({ $0.auditTopic = "audit" }) { gateway in
            try await gateway.createJobs(values: 1)
            let worker = try await gateway.token("worker", "read:queue:q")
            let viewer = try await gateway.token("viewer", "read:*:*")
            let owner = try await gateway.token(
                "owner", "write:queue:mine*", "read:topic:jobs", "write:topic:mine.dead")
            let cases: [(token: String, head: String, body: String?, status: String)] = [
                (owner, "PUT /queues/mine", #"{"topic":"secrets"}"#, "403"),
                (owner, "PUT /queues/mine", #"{"topic":"jobs","dead_letter_topic":"invoices"}"#, "403"),
                (owner, "PUT /queues/mine-too", #"{"topic":"jobs"}"#, "403"),
                (owner, "PUT /queues/mine", #"{"topic":"jobs"}"#, "201"),
                (owner, "POST /queues/q/receive", "{}", "403"),
                ("an-admin-token", "PUT /queues/x", #"{"topic":"jobs","dead_letter_topic":"audit"}"#, "403"),
                (viewer, "GET /queues/q", nil, "200"), (viewer, "POST /queues/q/receive", "{}", "403"),
                (worker, "POST /queues/q/receive", "{}", "200"),
                (worker, "POST /queues/q/ack", #"{"receipts":[]}"#, "200"),
                (worker, "POST /queues/mine/ack", #"{"receipts":[]}"#, "403"), (worker, "DELETE /queues/q", nil, "403"),
                (worker, "PATCH /queues/q", "{}", "403"), (worker, "POST /queues/q/redrive", "{}", "403"),
                (worker, "GET /queues/q/messages?state=dead", nil, "200"),
                (owner, "GET /queues/q/messages?state=dead", nil, "403"),
                (worker, "POST /receive", #"{"queues":["q"]}"#, "200"),
                (worker, "POST /receive", #"{"queues":["q","mine"]}"#, "403"),
                (owner, "PATCH /queues/mine", #"{"dead_letter_topic":"invoices"}"#, "403"),
                (owner, "POST /queues/mine/discard", "{}", "200"),
                (worker, "POST /queues/q/purge", nil, "403"), (owner, "POST /queues/mine/purge", nil, "204"),
                (owner, "PUT /queues/mine", #"{"topic":"jobs","owns_topic":true}"#, "403"),
                ("an-admin-token", "PUT /queues/mine-2", #"{"topic":"new","owns_topic":true,"ack_wait_sec":0}"#, "201"),
                (owner, "POST /queues/mine-2/purge", nil, "403"), (owner, "DELETE /queues/mine-2", nil, "403"),
            ]
            for (token, head, body, status) in cases {
                let answer = try await gateway.call(head, body, as: token)
                #expect(answer.status == status, "\(head) \(body ?? ""): \(answer.text)")
            }
            #expect(try await gateway.call("GET /queues", nil, as: worker).strings("items", "name") == ["q"])
        }
    }
}

extension RealGateway {
    /// Creates the topic `jobs` with one partition and some records, and the queue `q` on it.
    fileprivate func createJobs(values: Int) async throws {
        _ = try await client.topic("jobs", creating: TopicConfiguration(partitions: 1))
        for _ in 0..<values { try await client.publish("jobs", [Record(key: nil, value: [0x31], timestampMs: 1)]) }
        try await client.createQueue("q", QueueConfiguration(topic: "jobs"))
    }

    /// Returns the receipts of one receive from `q`.
    fileprivate func receive(_ body: String) async throws -> [String] {
        let answer = try await call("POST /queues/q/receive", body)
        #expect(answer.status == "200", "\(answer.text)")
        return answer.strings("messages", "receipt")
    }

    fileprivate func settle(_ action: String, _ receipts: [String], _ more: String = "") async throws -> HTTPExchange {
        try await call("POST /queues/q/\(action)", "{\"receipts\":\(receipts)\(more)}")
    }

    fileprivate func call(_ head: String, _ body: String?, as token: String) async throws -> HTTPExchange {
        try await HTTPExchange(
            port, head, headers: ["Authorization: Bearer \(token)", "Content-Type: application/json"],
            body: Array((body ?? "").utf8))
    }

    /// Creates a token, and returns it once the gateway accepts it.
    fileprivate func token(_ name: String, _ texts: String...) async throws -> String {
        let grants = Grants(try texts.map { try Grant($0) })
        let token = try await Accounts.change(in: client) { accounts throws(AccountError) in
            try accounts.addToken(name, grants: grants, nowMs: 1, lifetimeMs: nil)
        }
        await eventually("the gateway knows the token") {
            (try? await call("GET /queues", nil, as: token).status) == "200"
        }
        return token
    }

    /// Sends a receive that waits for a minute, and returns when the gateway has that many waiting requests.
    fileprivate func beginWait(as token: String, makingWaiting count: Int) async throws -> HTTPSocket {
        let socket = try #require(HTTPSocket(port: port))
        let body = #"{"wait_ms":60000}"#
        let lines = [
            "POST /queues/q/receive HTTP/1.1", "Host: localhost", "Connection: close", "Authorization: Bearer \(token)",
            "Content-Type: application/json", "Content-Length: \(body.utf8.count)", "", body,
        ]
        socket.send(lines.joined(separator: "\r\n"))
        await eventually("\(count) requests wait") {
            (try? await call("GET /metrics").text.contains("\nstormo_gateway_requests_waiting \(count)\n")) == true
        }
        return socket
    }
}

extension HTTPExchange {
    /// A text member of each element of a list in the body.
    fileprivate func strings(_ list: String, _ member: String) -> [String] {
        (body?[list]?.elements ?? []).compactMap { $0[member]?.string }
    }
}

extension JSONValue {
    fileprivate var elements: [JSONValue] { if case .array(let elements) = self { elements } else { [] } }
    fileprivate var string: String? { if case .string(let text) = self { text } else { nil } }
    fileprivate var integer: Int? { if case .number(let number) = self { Int(number.text) } else { nil } }
}
