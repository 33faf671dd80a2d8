import JSON
import StormoClient
import TestKit
import Testing
import Wire

@testable import Gateway
@testable import GatewayTestKit

/// Delayed records and schedules in front of a real node.
struct ScheduleRoutesTests {
    private func withGateway(_ body: (RealGateway) async throws -> Void) async throws {
        try await RealGateway.with {
            ($0.limits.accountsMs, $0.auditTopic) = (20, "audit")
        } extensions: { _ in
            []
        } _: { gateway in
            _ = try await gateway.client.topic("t", creating: TopicConfiguration(partitions: 1))
            try await body(gateway)
        }
    }

    private func nightly(topic: String = "t", cron: String = "30 2 * * *", more: String = "") -> String {
        #"{"topic":"\#(topic)","cron":"\#(cron)","record":{"value":1}\#(more)}"#
    }

    @Test func `records wait in order of time, and can be replaced and cancelled`() async throws {
        try await withGateway { gateway in
            let ids = try await gateway.publish(
                #"{"value":1,"delay_sec":9000},{"value":2},{"value":3,"delay_sec":8000,"id":"cart/7"},{"value":4,"delay_sec":7000}"#
            ).column("id", of: "offsets")
            try #require(ids.count == 3 && ids[1] == "cart/7")
            let reader = try await gateway.account("reader", "read:topic:t")
            #expect(
                try await reader.list("/topics/t/scheduled?limit=2", "id").values == ids.reversed().map { .string($0) })
            #expect(try await reader.call("DELETE /topics/t/scheduled/\(ids[2])").status == "403")
            _ = try await gateway.publish(
                #"{"value":5,"deliver_at":"2001-01-01T00:00:00Z","id":"\#(ids[0])"},{"value":6,"delay_sec":600,"id":"cart/7"}"#
            )
            await eventually("the past record is appended") { await gateway.values(of: "t") == ["2", "5"] }
            #expect(try await gateway.client.scheduledRecords("t").records.map(\.record.text) == ["6", "4"])
            for (id, status) in [(ids[0], "404"), ("cart%2F7", "204"), ("cart/7", "404"), (ids[2], "204")] {
                #expect(try await gateway.call("DELETE /topics/t/scheduled/\(id)").status == status, "\(id)")
            }
            #expect(try await gateway.client.scheduledRecords("t").records.isEmpty)
        }
    }

    @Test func `a retry gets the first ids and times, even after its records were appended`() async throws {
        try await withGateway { gateway in
            let records = (0..<50).map { DelayedRecord(Record(value: "\($0)"), due: .after(ms: 1)) }
            let first = await gateway.client.publishEach("t", delayed: records, idempotencyKey: "k")
            await eventually("all are appended") { await gateway.values(of: "t").count == 50 }
            let retry = await gateway.client.publishEach("t", delayed: records, idempotencyKey: "k")
            let waiting = try await gateway.client.scheduledRecords("t").records
            #expect(retry == first && waiting.isEmpty)
            let values = await gateway.values(of: "t")
            #expect(values.sorted() == first.stored.map(\.record.text).sorted())
        }
    }

    @Test func `the largest records fire`() async throws {
        try await withGateway { gateway in
            let record = Record(key: nil, value: noise(ScheduleLimits.recordBytesMax - 18), timestampMs: 1)
            let topic = String(repeating: "t", count: WireLimits.nameBytesMax)
            _ = try await gateway.client.topic(topic, creating: TopicConfiguration(partitions: 1))
            let ids = ["a", "b"].map { String(repeating: $0, count: ScheduleLimits.idBytesMax) }
            try await gateway.client.publish(topic, delayed: ids.map { DelayedRecord(record, due: .at(ms: 0), id: $0) })
            await eventually("both are appended") { (try? await gateway.client.topic(topic))?.records == 2 }
        }
    }

    @Test func `a transaction stores its delayed records only if it commits`() async throws {
        try await withGateway { gateway in
            let body = """
                {"checks":[{"key":"k","absent":true}],"writes":[{"key":"k","value":1}],
                 "records":[{"topic":"t","value":1,"delay_sec":600},{"topic":"t","value":2}]}
                """
            let first = try await gateway.call("POST /txn", body)
            #expect(try await gateway.call("POST /txn", body).status == "409")
            let waiting = try await gateway.client.scheduledRecords("t").records.map(\.id)
            #expect(waiting.count == 1 && first.column("id", of: "scheduled") == waiting)
            #expect(await gateway.values(of: "t") == ["2"])
        }
    }

    @Test func `the records of a deleted topic wait for its successor`() async throws {
        try await withGateway { gateway in
            let pause = Key.system("timer-pause/t")
            try await gateway.client.put(pause, [1])
            _ = try await gateway.publish(#"{"value":1,"delay_sec":0}"#)
            try await gateway.client.deleteTopic("t")
            try await gateway.client.delete(pause)
            let node = try #require(gateway.client.cluster?.ringMembers.first?.id)
            await eventually("the node reports it") {
                (try? await gateway.client.statistics(of: node))?["timer_lanes_without_topic"] == 1
            }
            let page = try await gateway.call("GET /topics/t/scheduled")
            #expect(page.column("id", of: "items").count == 1 && page.body?["topic_deleted"] != nil)
            #expect(try await gateway.publish(#"{"value":2,"delay_sec":1}"#).code == "topic_not_found")
            _ = try await gateway.client.topic("t", creating: TopicConfiguration(partitions: 1))
            await eventually("the record is appended") { await gateway.values(of: "t") == ["1"] }
        }
    }

    @Test func `bad input names its field and stores nothing`() async throws {
        try await withGateway { gateway in
            for (members, field) in [
                (#""delay_sec":-1"#, "delay_sec"), (#""delay_sec":4e8"#, "delay_sec"), (#""id":"a""#, "id"),
                (#""deliver_at":"2999-01-01T00:00:00Z""#, "deliver_at"), (#""deliver_at":1800000000000"#, "deliver_at"),
                (#""deliver_at":"2030-01-01T09:00:00""#, "deliver_at"),
                (#""delay_sec":1,"deliver_at":1"#, "deliver_at"),
                (#""delay_sec":1,"id":"""#, "id"), (#""delay_sec":1,"id":"a\n""#, "id"),
            ] {
                let response = try await gateway.publish(#"{"value":1,"delay_sec":600},{"value":1,\#(members)}"#)
                #expect(response.column("field", of: "errors") == ["records[1].\(field)"], "\(response.text)")
            }
            let named = #"{"value":1,"delay_sec":600,"id":"a"}"#
            #expect(try await gateway.publish("\(named),\(named)").status == "422")
            let zones = ["Mars/Olympus", "Europe", "localtime"].map {
                (nightly(more: #","time_zone":"\#($0)""#), "time_zone")
            }
            for (body, field) in zones + [
                (nightly(cron: "* * *"), "cron"), (nightly(cron: "0 0 30 2 *"), "cron"),
                (nightly(more: #","missed":"some""#), "missed"), (#"{"topic":"t","cron":"@daily"}"#, "record"),
                (#"{"topic":"t","cron":"@daily","record":{"value":1,"delay_sec":1}}"#, "record.delay_sec"),
            ] {
                let response = try await gateway.call("PUT /schedules/s", body)
                #expect(response.column("field", of: "errors") == [field], "\(response.text)")
            }
            #expect(try await gateway.call("PUT /schedules/s", nightly(topic: "none")).code == "topic_not_found")
            #expect(try await gateway.call("GET /topics/none/scheduled").code == "topic_not_found")
            #expect(try await gateway.client.scheduledRecords("t").records.isEmpty)
            #expect(try await gateway.client.schedules().isEmpty)
        }
    }

    @Test func `schedules need grants, can be sent back, and are audited`() async throws {
        try await withGateway { gateway in
            let owner = try await gateway.account("owner", "write:schedule:a*")
            #expect(try await owner.call("PUT /schedules/a", nightly()).status == "403")
            try await owner.setGrants(["write:schedule:a*", "write:topic:t"])
            for (name, status) in [("a-1", "201"), ("a", "201"), ("b", "403")] {
                let response = try await owner.call(
                    "PUT /schedules/\(name)", nightly(more: #","time_zone":"Asia/Kolkata""#))
                #expect(response.status == status, "\(response.text)")
            }
            #expect(try await gateway.call("PUT /schedules/b", nightly(topic: "audit")).status == "403")
            #expect(try await gateway.call("PUT /schedules/b", nightly()).status == "201")
            #expect(try await owner.list("/schedules?limit=1", "name").values == [.string("a"), .string("a-1")])
            let shown = String(try await owner.call("GET /schedules/a").text.drop { $0 != "{" })
            #expect(shown.ranges(of: "T21:00:00").count == 5, "\(shown)")
            #expect(try await owner.call("PUT /schedules/a", shown).status == "200")
            #expect(try await owner.call("DELETE /schedules/a").status == "204")
            #expect(try await owner.call("GET /schedules/a").code == "schedule_not_found")
            await eventually("the deletion is audited") {
                await gateway.values(of: "audit").contains { $0.contains("DELETE /schedules/a") }
            }
        }
    }
}

extension RealGateway {
    fileprivate func publish(_ records: String) async throws -> HTTPExchange {
        try await call("POST /topics/t/records", #"{"records":[\#(records)]}"#)
    }

    fileprivate func values(of topic: String) async -> [String] {
        var values: [String] = []
        for partition in 0..<((try? await client.topic(topic))?.configuration.partitions ?? 0) {
            values +=
                (try? await client.fetch(topic, partition: partition, offset: 0))?.records.map(\.record.text) ?? []
        }
        return values
    }
}

extension HTTPExchange {
    fileprivate func column(_ member: String, of list: String) -> [String] {
        if case .array(let items)? = body?[list] { items.compactMap { $0.word(member) } } else { [] }
    }
}
