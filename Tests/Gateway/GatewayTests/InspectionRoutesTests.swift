import JSON
import StormoClient
import TestKit
import Testing
import Wire

@testable import Gateway
@testable import GatewayTestKit

/// Searches, messages' states, workers and locks, against a node that really runs.
@Suite(.serialized, .timeLimit(.minutes(3))) struct InspectionRoutesTests {
    @Test func `the pages of a search have every match once, whatever the sizes of the records`() async throws {
        try await RealGateway.with { gateway in
            var expected: [String: Set<String>] = [:]
            _ = try await gateway.client.topic("t", creating: TopicConfiguration(partitions: 3))
            for round in 0..<40 {
                let draw = XXH64.hash([UInt8(round)])
                let records = (0..<1 + Int(draw % 60)).map { index in
                    let padding = index == 0 && round % 8 == 0 ? 700_000 : Int(draw >> 8) % 50
                    let text = String(repeating: "n", count: padding) + (index % 7 == 0 ? "needle" : "needl")
                    return Record(key: Array("k\(index % 5)".utf8), value: Array(text.utf8), timestampMs: 1)
                }
                for (index, position) in try await gateway.client.publish("t", records).enumerated() {
                    let queries = ["", index % 7 == 0 ? "contains=needle" : nil, index % 5 == 2 ? "key=k2" : nil]
                    for case let query? in queries { expected[query, default: []].insert(position.messageID) }
                }
            }
            expected["contains=Needle"] = []
            expected["since=4000000000"] = []
            expected["before=1000000000"] = []
            expected["before=4000000000"] = expected[""]
            for (query, ids) in expected {
                let found = try await gateway.pages("/topics/t/search?limit=37&\(query)")
                #expect(found.count == ids.count && Set(found) == ids, "\(query)")
            }
            let last = try await gateway.client.publish("t", [Record(key: nil, value: [0x31], timestampMs: 1)])
            #expect(try await gateway.get("/topics/t/search?limit=1").texts("id") == last.map(\.messageID))
            for query in ["cursor=x", "cursor=1.0.5", "cursor=1.9.5", "key=", "limit=0"] {
                #expect(try await gateway.call("GET /topics/t/search?\(query)").status == "422", "\(query)")
            }
            #expect(try await gateway.call("GET /topics/none/search").code == "topic_not_found")
        }
    }

    @Test func `a partition without a primary is skipped, and the others are searched`() async throws {
        try await RealGateway.with { gateway in
            _ = try await gateway.client.topic("t", creating: TopicConfiguration(partitions: 2))
            let positions = try await gateway.client.publish(
                "t", (0..<20).map { Record(key: [UInt8($0)], value: [0x31], timestampMs: 1) })
            var topic = try #require(try await gateway.client.surveyTopic("t")?.topic)
            topic.partitions[0].extent = nil
            var search = RecordSearch(topic, client: gateway.client)
            await search.run(limit: 100) { _ in true }
            #expect(search.skipped.map { $0.partition } == [0] && search.next == nil)
            #expect(Set(search.matches.map(\.position)) == Set(positions.filter { $0.partition == 1 }))
        }
    }

    @Test func `a message's state follows it from its publish to its dead letter`() async throws {
        try await RealGateway.with { gateway in
            _ = try await gateway.client.topic("t", creating: TopicConfiguration(partitions: 1))
            try await gateway.client.publish(
                "t", ["a", "a", "b", "c"].map { Record(key: Array($0.utf8), value: [0x31], timestampMs: 1) })
            _ = try await gateway.call("PUT /queues/q", #"{"topic":"t","ordered":true,"ack_wait_sec":600}"#)
            _ = try await gateway.call("PUT /queues/late", #"{"topic":"t","from":"latest"}"#)
            func message(_ offset: Int) async throws -> JSONValue {
                try await gateway.get("/queues/q/messages/0@\(offset)")
            }
            func states() async throws -> [String] {
                var states: [String] = []
                for offset in 0..<4 { states.append(try await message(offset).text("state")) }
                return states
            }
            #expect(try await states() == ["ready", "ready", "ready", "ready"])
            #expect(try await gateway.pages("/queues/q/messages?state=ready&limit=3") == ["0@0", "0@1", "0@2", "0@3"])
            #expect(try await gateway.get("/queues/q/workers").texts("name").isEmpty)

            let received = try #require(try await gateway.call("POST /queues/q/receive", #"{"max":9}"#).body)
            let receipts = received.texts("receipt", in: "messages")
            try #require(receipts.count == 3)
            #expect(try await states() == ["in_flight", "blocked", "in_flight", "in_flight"])
            #expect(try await message(1).text("waits_for") == "0@0")
            #expect(try await message(0)["worker"]?.text("address") == "127.0.0.1")
            #expect(try await gateway.pages("/queues/q/messages?state=ready") == ["0@1"])
            #expect(try await gateway.call("GET /queues/q/workers").text.contains(#""messages":["0@0","0@2","0@3"]"#))
            try await eventually("the worker is reported to the cluster") {
                try await gateway.call("GET /metrics").text.contains("stormo_queue_workers{queue=\"q\"} 1\n")
            }

            let settlements = [
                ("ack", ""), ("nack", #","delay_sec":600,"reason":"busy""#), ("reject", #","reason":"bad""#),
            ]
            for (receipt, (action, more)) in zip(receipts, settlements) {
                _ = try await gateway.call("POST /queues/q/\(action)", #"{"receipts":["\#(receipt)"]\#(more)}"#)
            }
            #expect(try await states() == ["settled", "ready", "delayed", "dead"])
            #expect(try await message(2).text("reason") == "busy")
            #expect(try await message(3).text("reason") == "bad")
            #expect(try await gateway.call("GET /queues/q/workers").text.contains(#""messages":[]"#))

            _ = try await gateway.call("POST /queues/q/redrive", "{}")
            #expect(try await gateway.pages("/queues/q/messages?state=ready&limit=1") == ["0@1", "0@3"])
            #expect(try await gateway.get("/queues/late/messages/0@0").text("state") == "before_start")
            for (id, status) in [("0@4", "404"), ("1@0", "404"), ("x", "422")] {
                #expect(try await gateway.call("GET /queues/q/messages/\(id)").status == status)
            }
            #expect(try await gateway.get("/queues?topic=t").texts("name") == ["late", "q"])
            #expect(try await gateway.get("/queues?topic=other").texts("name").isEmpty)
        }
    }

    @Test func `a receive takes up to max_per_key messages of a key, and holds that key`() async throws {
        try await RealGateway.with { gateway in
            _ = try await gateway.client.topic("t", creating: TopicConfiguration(partitions: 1))
            try await gateway.client.publish("t", "aabaa".utf8.map { Record(key: [$0], value: [0x31], timestampMs: 1) })
            _ = try await gateway.call("PUT /queues/q", #"{"topic":"t","ordered":true,"ack_wait_sec":600}"#)
            for count in [0, 1_001] {
                let refusal = try await gateway.call("POST /queues/q/receive", #"{"max_per_key":\#(count)}"#)
                #expect(refusal.status == "422" && refusal.text.contains("1 to 1000"), "\(refusal.text)")
            }
            for ids in [["0@0", "0@1", "0@2", "0@3"], []] {
                let received = try await gateway.call("POST /receive", #"{"queues":["q"],"max":9,"max_per_key":3}"#)
                #expect(received.body?.texts("id", in: "messages") == ids)
            }
            #expect(try await gateway.get("/queues/q/messages/0@4").text("state") == "blocked")
        }
    }

    @Test func `only a queue without a worker, a holder and a pause is unattended`() async throws {
        try await RealGateway.with { gateway in
            _ = try await gateway.client.topic("t", creating: TopicConfiguration(partitions: 1))
            try await gateway.client.publish("t", [1, 2].map { Record(key: nil, value: [$0], timestampMs: 1) })
            for name in ["alone", "native", "paused", "waited"] {
                _ = try await gateway.call("PUT /queues/\(name)", #"{"topic":"t","ack_wait_sec":600}"#)
            }
            _ = try await gateway.call("PATCH /queues/paused", #"{"paused":true}"#)
            _ = try await gateway.client.receive(from: "native")
            let report = Attendance(gateway: "other", clients: [.init(name: "w", address: "10.0.0.1")])
            try await gateway.client.put(Attendance.Subject.queue("waited").key(reporter: 1), report.encoded)
            #expect(try await gateway.get("/queues/waited/workers").texts("gateway") == ["other"])
            try await eventually("the queue is unattended", within: .seconds(60)) {
                try await gateway.get("/queues/alone")["unattended"] != nil
            }
            #expect(try await gateway.client.queues().filter(\.isUnattended).map(\.name) == ["alone"])
            #expect(try await gateway.call("GET /cluster").text.contains("'alone' has 2 ready messages and no worker"))
            #expect(
                try await gateway.call("GET /metrics").text.contains("stormo_queue_unattended{queue=\"alone\"} 1\n"))
        }
    }

    @Test func `locks are listed with their waiters, and without their tokens`() async throws {
        try await RealGateway.with { gateway in
            for name in ["a/1", "a/2", "b"] { _ = try await gateway.client.acquire(name, owner: "ada", ttlMs: 600_000) }
            #expect(try await gateway.pages("/locks?prefix=a/&limit=1", "name") == ["a/1", "a/2"])
            let waited = SideTask {
                try await gateway.call("POST /lock/acquire", #"{"name":"b","owner":"bob","wait_ms":60000}"#)
            }
            try await eventually("the waiter is listed") {
                try await gateway.call("GET /locks?prefix=b").text.contains(#""waiters":[{"name":"bob""#)
            }
            let token = try #require(try await gateway.client.holder(ofLock: "b")).token
            #expect(try await !gateway.call("GET /locks").text.contains(token.description))
            try await gateway.client.release("b", token: token)
            #expect(try await waited.value.status == "200")
            let listed = try await gateway.call("GET /locks?prefix=b").text
            #expect(listed.contains(#""owner":"bob""#) && listed.contains(#""waiters":[]"#), "\(listed)")
        }
    }

    @Test func `a worker stays listed while it waits or holds a message`() {
        let (worker, held) = (
            AttendanceBook.Visitor(name: "w", address: "a"),
            Attendance.Holding(position: RecordPosition(partition: 0, offset: 1), attempt: 2)
        )
        var book = AttendanceBook(lingerMs: 10, nowMs: 0)
        var remains = [book.begin(worker, nowMs: 0), book.expire(nowMs: 100)]
        book.end(worker, holding: [held], nowMs: 100)
        book.release(ended: [Attendance.Holding(position: held.position, attempt: 1)])
        remains.append(book.expire(nowMs: 200))
        book.release(ended: [held])
        remains += [book.expire(nowMs: 109), book.expire(nowMs: 110)]
        #expect(remains == [true, true, true, true, false])
    }

    @Test func `searches get less than a tenth of the time, but a short one never waits`() {
        let (pacer, workNs) = (SearchPacer(), UInt64(5_000_000))
        var (nowNs, pauses) = (UInt64(1) << 40, [UInt64]())
        for _ in 0..<1_000 {
            let pauseNs = pacer.charge(workNs: workNs, nowNs: nowNs + workNs)
            nowNs += workNs + pauseNs
            pauses.append(pauseNs)
        }
        #expect(pauses.prefix(10).allSatisfy { $0 == 0 } && pauses.reduce(0, +) > 10 * 1_000 * workNs)
    }

    @Test func `a history keeps an hour, and forgets deleted queues`() {
        let histories = QueueHistories()
        let queue = QueueInfo(
            name: "q", configuration: QueueConfiguration(topic: "t"), isTopicDeleted: false, partitions: [])
        for step in UInt64(1)...200 { histories.add([queue], nowMs: step * QueueHistories.intervalMs) }
        #expect(histories.samples(of: "q").count == 120)
        histories.add([], nowMs: 201 * QueueHistories.intervalMs)
        #expect(histories.samples(of: "q").isEmpty)
    }
}

extension RealGateway {
    fileprivate func get(_ path: String) async throws -> JSONValue {
        let response = try await call("GET \(path)")
        try #require(response.status == "200", "\(response.text)")
        return try #require(response.body)
    }

    /// Returns a member of the items of all pages. The path must have a query.
    fileprivate func pages(_ path: String, _ member: String = "id") async throws -> [String] {
        var (texts, cursor) = ([String](), "")
        repeat {
            let page = try await get("\(path)&cursor=\(cursor)")
            texts += page.texts(member)
            cursor = page.text("next_cursor")
        } while !cursor.isEmpty
        return texts
    }
}

extension JSONValue {
    fileprivate func text(_ member: String) -> String {
        if case .string(let text)? = self[member] { text } else { "" }
    }

    fileprivate func texts(_ member: String, in list: String = "items") -> [String] {
        if case .array(let items)? = self[list] { items.map { $0.text(member) } } else { [] }
    }
}
