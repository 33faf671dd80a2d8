import Foundation
import StormoClient
import Testing
import Wire

@testable import Bench
@testable import Stormo

extension ProcessTests {
    /// Work queues with real processes: their commands and their backups.
    @Suite struct WorkQueueTests {
        @Test func `a worker settles by exit code, extends, and stops on signals`() async throws {
            try await TestCluster.with(nodes: 1) { cluster, client in
                _ = try await client.topic("jobs", creating: TopicConfiguration(partitions: 1))
                let created = try await cluster.command("queue create jobs --ack-wait 2s --max-attempts 2 --backoff 0s")
                #expect(created.code == 0 && created.output.contains("jobs.dead after attempt 2"), "\(created.output)")
                #expect(try await cluster.command("queue create jobs").code == 0)
                #expect(try await cluster.command("queue create jobs --max-attempts 3").code == 1)
                #expect(try await cluster.command("queue create other --max-attempts 0").code == 64)
                try await publish(["good", "bad"], by: client)
                let unstartable = try await cluster.shell("stormo queue work jobs -- /no/such/program")
                #expect(unstartable.last == "127", "\(unstartable)")

                // The successful command runs for longer than the ack wait.
                let job =
                    #"v=$(cat); echo "$v $STORMO_MESSAGE_KEY $STORMO_MESSAGE_ATTEMPT"; [ "$v" = good ] && sleep 3"#
                let lines = try await cluster.shell(
                    "stormo queue work jobs --count 3 -o jsonl -- sh -c '\(job)' 2> errors")
                #expect(lines.prefix(3).sorted() == ["bad k 1", "bad k 2", "good k 1"])
                #expect(lines.dropFirst(3) == [#"{"failed":2,"succeeded":1}"#, "0"])
                try await cluster.expectStatus(0, "IN FLIGHT", "note: queue 'jobs' has sent 1 dead letter")

                try await publish(["slow"], by: client)
                let gate = cluster.directory.newPath("gate")
                let aborted = try await startWorker(cluster, waitingFor: gate)
                // Signals within a second are one request.
                try await Task.sleep(for: .seconds(1))
                aborted.signal(SIGTERM)
                #expect(try await aborted.waitForExit() == .code(143), "\(aborted.log)")
                let finishing = try await startWorker(cluster, waitingFor: gate)
                try Data().write(to: URL(filePath: gate))
                #expect(try await finishing.waitForExit() == .code(0), "\(finishing.log)")
                let queue = try #require(try await client.queue("jobs"))
                #expect([queue.ready, queue.inFlight, queue.delayed, queue.dead] == [0, 0, 0, 1])

                #expect(try await cluster.command("queue seek jobs --to -2").output == "0@1\n")
                #expect(try await client.queue("jobs")?.ready == 2)
                try await client.deleteTopic("jobs")
                try await cluster.expectStatus(1, "problem: topic 'jobs' of queue 'jobs' was deleted")
                #expect(try await cluster.command("queue delete jobs").code == 0)
                #expect(try await cluster.command("queue show jobs").code == 1)
            }
        }

        @Test func `an operator looks after a queue whose worker runs commands side by side`() async throws {
            try await TestCluster.with(nodes: 1) { cluster, client in
                _ = try await client.topic("jobs", creating: TopicConfiguration(partitions: 1))
                for command in ["create jobs", "create urgent", "alter jobs --max-attempts 1"] {
                    #expect(try await cluster.command("queue \(command)").code == 0)
                }
                try await publish(["a", "b", "c"], by: client)
                let work = "stormo queue work urgent jobs --concurrency 2 -o jsonl"
                let hung = try await cluster.shell("\(work) --count 3 --time-limit 200ms -- sleep 600 2> errors")
                #expect(hung == [#"{"failed":3,"succeeded":0}"#, "0"])
                #expect(
                    try await cluster.command("queue peek jobs").output.contains(
                        "sleep exceeded its time limit of 200ms"))
                #expect(try await cluster.command("queue pause jobs").output.contains("jobs (paused)"))
                for code in [0, 1] { #expect(try await Int(cluster.command("queue discard jobs 0@2").code) == code) }
                #expect(try await cluster.command("queue redrive jobs").output == "2 dead letters redriven\n")
                #expect(try await cluster.command("queue resume jobs").code == 0)
                // Each command waits for the other.
                let job = "touch $STORMO_MESSAGE_ID; until [ -e 0@0 -a -e 0@1 ]; do sleep 0.05; done"
                #expect(
                    try await cluster.shell("\(work) --count 2 -- sh -c '\(job)'") == [
                        #"{"failed":0,"succeeded":2}"#, "0",
                    ])

                _ = try await cluster.command("token create app --allow read:topic:jobs --allow read:queue:*")
                let removed = try await cluster.command("token disallow app read:topic:jobs").output
                #expect(removed.contains("through queue 'jobs'") && !removed.contains("urgent"), "\(removed)")
            }
        }

        /// Starts a worker, and sends it SIGTERM once its command has the first attempt at a message.
        private func startWorker(_ cluster: TestCluster, waitingFor gate: String) async throws -> StormoProcess {
            let job = "echo began $STORMO_MESSAGE_ATTEMPT; until [ -e \(gate) ]; do sleep 0.05; done"
            let worker = try StormoProcess(
                "worker", ["queue", "work", "jobs", "--seeds", cluster.seeds[0], "--", "sh", "-c", job],
                log: cluster.directory.newPath("worker.log"))
            try await eventually("the command runs", [worker]) { worker.log.contains("began 1") }
            worker.signal(SIGTERM)
            try await eventually("the worker waits for its command", [worker]) {
                worker.log.contains("a second signal")
            }
            return worker
        }

        @Test func `a backup and a salvage keep what is settled and what is not`() async throws {
            let directory = try TestDirectory()
            let settings = QueueConfiguration(topic: "jobs", attemptsMax: 7, deadLetterTopic: "failed")
            try await TestCluster.with(nodes: 1) { cluster, client in
                _ = try await client.topic("jobs", creating: TopicConfiguration(partitions: 1))
                try await client.createQueue("q", settings)
                try await client.createQueue("orphan", QueueConfiguration(topic: "gone"))
                try await client.deleteTopic("gone")
                _ = try await client.topic("gone", creating: TopicConfiguration(partitions: 1))
                try await publish(["held", "done", "dead", "delayed", "redriven", "new"], by: client)
                let taken = try await client.receive(from: "q", max: 5, ackWaitMs: 1_000).map(\.receipt)
                try #require(taken.count == 5)
                try await client.ack([taken[1]], in: "q")
                try await client.reject([taken[2], taken[4]], in: "q", reason: "bad")
                try await client.redrive("q", ids: ["0@4"])
                try await client.nack([taken[3]], in: "q", delayMs: 3_600_000)
                #expect(try await cluster.command("backup save \(directory.path)/saved").code == 0)
                #expect(
                    try await cluster.command("backup restore \(directory.path)/saved --queue q --as copy").code == 0)
                try await eventually("the copy of the queue has the redriven message") {
                    try await client.receive(from: "copy", max: 10).contains { $0.id == "0@4" }
                }
                try await cluster[0].killNow()
                let salvaged = try await runStormo(
                    ["backup", "salvage", cluster.data(0), "--to", "\(directory.path)/salvaged"], in: directory)
                #expect(salvaged.code == 0, "\(salvaged.output)")
            }
            for backup in ["saved", "salvaged"] {
                try await TestCluster.with(nodes: 1) { cluster, client in
                    let restored = try await cluster.command("backup restore \(directory.path)/\(backup)")
                    #expect(restored.code == 0, "\(restored.output)")
                    var attempts: [String: Int] = [:]
                    try await eventually("the unsettled messages of the \(backup) queue arrive") {
                        for message in try await client.receive(from: "q", max: 10, waitMs: 500) {
                            attempts[String(decoding: message.record.value, as: UTF8.self)] = message.attempt
                        }
                        return attempts.count >= 3
                    }
                    #expect(attempts == ["held": 2, "redriven": 1, "new": 1])
                    let queue = try #require(try await client.queue("q"))
                    #expect(queue.configuration == settings && [queue.ready, queue.delayed, queue.dead] == [0, 1, 2])
                    #expect(try await client.topic("failed")?.records == 2)
                    #expect(try await client.peek("q", .dead).items.map(\.id) == ["0@2"])
                    #expect(try await client.queue("orphan")?.isTopicDeleted == true)
                }
            }
        }

        @Test func `a restored queue owns its topic again`() async throws {
            let directory = try TestDirectory()
            let restore = "backup restore \(directory.path)/saved"
            func expectRestored(_ cluster: TestCluster, _ client: StormoClient) async throws {
                #expect(try await client.receive(from: "jobs", max: 10).map(\.record.value) == [Array("open".utf8)])
                let stored = try #require(try await client.get(TopicRegister.key("jobs")))
                #expect(try await client.queueDescription("jobs")?.id == TopicRegister(stored.value)?.owner?.id)
                #expect(try await cluster.command("queue create second --topic jobs").code == 64)
            }
            try await TestCluster.with(nodes: 1) { cluster, client in
                #expect(try await cluster.command("queue create jobs --owns-topic").output.contains("jobs (owned)"))
                try await publish(["done", "open"], by: client)
                try await client.ack(client.receive(from: "jobs").map(\.receipt), in: "jobs")
                #expect(try await cluster.command("backup save \(directory.path)/saved").code == 0)
                #expect(try await cluster.command("queue purge jobs").code == 0)
                #expect(try await client.queue("jobs")?.ready == 0)
                for flags in ["--overwrite", "--as copy"] {
                    #expect(try await cluster.command("\(restore) --queue jobs \(flags)").code == 1)
                }
                try await client.deleteQueue("jobs")
                #expect(try await cluster.command("\(restore) --queue jobs").code == 0)
                try await expectRestored(cluster, client)
            }
            try await TestCluster.with(nodes: 1) { cluster, client in
                #expect(try await cluster.command(restore).code == 0)
                try await expectRestored(cluster, client)
            }
        }

        private func publish(_ values: [String], by client: StormoClient) async throws {
            try await client.publish("jobs", values.map { Record(key: [0x6B], value: Array($0.utf8), timestampMs: 1) })
        }
    }
}
