import StormoClient
import Testing
import Wire

extension ProcessTests {
    /// Delayed records and schedules on the command line and in backups, without a gateway.
    @Suite struct ScheduleCommandTests {
        private static let queueData = Key.system("queue-data/q/1")

        @Test func `timers survive a salvage, a backup and the restore of their topic`() async throws {
            let directory = try TestDirectory()
            let (salvaged, saved) = ("\(directory.path)/salvaged", "\(directory.path)/saved")
            try await TestCluster.with(nodes: 1) { cluster, client in
                try await cluster.waitUntilReady(client)
                try await cluster.expect("topic create t --partitions 1")
                try await cluster.expect("topic publish t first second --delay 1h")
                try await cluster.expect("topic publish t third --delay 2h --id mine", says: "mine\t")
                try await cluster.expect("topic publish t x --at tomorrow", code: 64, says: "RFC 3339")
                try await cluster.expect("schedule put yearly report --topic t --cron @yearly", says: "-01-01T00:00")
                try await client.put(Self.queueData, [1], ttlMs: 3_600_000)
                // This one is overdue in the backup, and must wait for the end of the restore.
                try await client.put(.system("timer-pause/t"), [1])
                try await cluster.expect("topic publish t overdue --at 2001-01-01T00:00:00Z")
                try await cluster[0].killNow()
                let result = try await runStormo(
                    ["backup", "salvage", cluster.data(0), "--to", salvaged], in: directory)
                #expect(result.code == 0, "\(result.output)")
            }
            for backup in [salvaged, saved] {
                try await TestCluster.with(nodes: 1) { cluster, client in
                    try await cluster.waitUntilReady(client)
                    try await cluster.expect("backup restore \(backup)")
                    let log = try await client.fetch("t", partition: 0, offset: 0, waitMs: 20_000)
                    #expect(log.records.map(\.record.text) == ["overdue"])
                    #expect(try await client.get(Self.queueData)?.expiryMs != nil)
                    try await expectTimers(of: "t", client)
                    if backup == salvaged { return try await cluster.expect("backup save \(saved)") }
                    try await restoreTopic(from: saved, cluster, client)
                }
            }
        }

        private func restoreTopic(from backup: String, _ cluster: TestCluster, _ client: StormoClient) async throws {
            try await cluster.expect("topic delete t", says: "stormo topic cancel t --all")
            try await cluster.expect("topic scheduled", says: "t (deleted)")
            try await cluster.expect("topic cancel t --all", says: "mine")
            try await cluster.expect("topic cancel t mine", code: 1, says: "no waiting record mine")
            try await cluster.expect("schedule delete yearly", says: "is deleted")
            for _ in 0..<2 {
                try await cluster.expect("backup restore \(backup) --topic t", says: "3 delayed, schedule yearly")
                try await expectTimers(of: "t", client)
            }
            try await cluster.expect("backup restore \(backup) --topic t --as copy")
            try await expectTimers(of: "copy", client)
            try await cluster.expect("topic publish copy sooner --delay 0 --id mine")
            let log = try await client.fetch("copy", partition: 0, offset: 1, waitMs: 20_000)
            #expect(log.records.map(\.record.text) == ["sooner"])
            try await cluster.expect("topic scheduled t", says: "\tthird")
        }

        private func expectTimers(of topic: String, _ client: StormoClient) async throws {
            #expect(
                try await client.scheduledRecords(topic).records.map(\.record.text) == ["first", "second", "third"])
            #expect(try await client.schedules().map(\.schedule.topic) == ["t"])
        }
    }
}
