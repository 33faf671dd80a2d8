import StormoClient
import Testing
import Wire

/// What many copies of one program do at the same time, against a node that really runs.
@Suite(.serialized, .timeLimit(.minutes(5))) struct ProgramCopiesTests {
    @Test func `forty copies put their schedule, and only a change is written`() async throws {
        try await QueueClients.with { clients in
            var versions: [Ballot?] = []
            for value: UInt8 in [1, 1, 2] {
                _ = try await pipelined(Array(UInt64(1)...40), inFlightMax: 40) { copy in
                    let record = Record(key: nil, value: [value], timestampMs: copy)
                    try await clients.a.putSchedule("s", CronSchedule(topic: "jobs", cron: "@yearly", record: record))
                }
                versions.append(try await clients.b.get(.system("timer/cron/s#"))?.version)
            }
            #expect(versions[0] == versions[1] && versions[1] != versions[2])
        }
    }

    @Test func `creating a queue again keeps an operator's change`() async throws {
        try await QueueClients.with { clients in
            try await clients.a.alterQueue("q") { $0.attemptsMax = 10 }
            #expect(try await !clients.b.createQueue("q", topic: "jobs"))
            let existing = try await clients.info().configuration
            #expect(existing.attemptsMax == 10)
            await #expect(throws: QueueError.conflict(queue: "q", existing: existing)) {
                try await clients.b.createQueue("q", topic: "jobs") { $0.attemptsMax = 5 }
            }
        }
    }

    @Test func `increments and touches succeed beside transactions`() async throws {
        try await QueueClients.with(nil) { clients in
            let key = Key("n")
            let others = (0..<8).map { _ in
                Task {
                    while !Task.isCancelled {
                        _ = try? await clients.a.transact(Transaction(writes: [.increment(key, by: 1)]))
                    }
                }
            }
            defer { for task in others { task.cancel() } }
            for _ in 0..<10 {
                try await clients.b.increment(key, by: 1_000_000)
                #expect(try await clients.b.touch(key, ttlMs: nil) != nil)
            }
            #expect(try await clients.b.increment(key).value / 1_000_000 == 10)
        }
    }
}
