import CommandKit
import Diagnosis
import StormoClient
import Testing
import Wire

@testable import Commands
@testable import Stormo

/// What commands say about queues, and what `stormo queue work` tells its command.
@Suite struct QueueReportTests {
    private func queue(
        ready: UInt64? = 0, dead: UInt64 = 0, lost: UInt64 = 0, ageMs: UInt64? = nil, isTopicDeleted: Bool = false
    ) -> QueueInfo {
        let partition = QueueInfo.Partition(
            index: 0, ready: ready, inFlight: 2, delayed: 3, dead: dead, lost: lost, oldestReadyAgeMs: ageMs)
        return QueueInfo(
            name: "q", configuration: QueueConfiguration(topic: "jobs", deadLetterTopic: "q.dead"),
            isTopicDeleted: isTopicDeleted, partitions: isTopicDeleted ? [] : [partition])
    }

    /// The problems and the notes that are about a queue, in `status` and in `doctor` alike.
    private func findings(_ queue: QueueInfo, topics: [TopicInfo] = []) throws -> (
        problems: [Problem.Kind], notes: [String]
    ) {
        let member = RingMember(id: NodeID(1), name: "n1", address: "n1:7400", zone: "", virtualNodes: 1)
        let ring = Ring(clusterID: ClusterID(high: 1, low: 1), epoch: Epoch(1), replicationFactor: 1, members: [member])
        var answers = ClusterAnswers(cluster: ClusterState(name: "c", answeredBy: NodeID(1), ring: ring, members: []))
        (answers.queues, answers.topics) = ([queue], .success(topics))
        let status = StatusReport(answers)
        let check = try #require(DoctorReport(answers, [:]).checks.first { $0.name == "queues" })
        #expect(check.problems == status.problems.filter { $0.text.contains("queue") })
        #expect(check.notes == status.notes.filter { $0.contains("queue") })
        return (check.problems.map(\.kind), check.notes)
    }

    @Test func aDeletedTopicAndOngoingLossAreProblems() throws {
        #expect(try findings(queue(isTopicDeleted: true)) == ([.queueWithoutTopic], []))
        #expect(try findings(queue(ready: 9, lost: 4, ageMs: 3_600_000)) == ([.queueLosesRecords], []))
        #expect(try findings(queue(ready: 9, ageMs: 3_600_000)) == ([], []))
    }

    @Test func `a recent loss and a backlog near its retention are problems, and an old backlog is a note`() throws {
        var (lossy, old) = (queue(lost: 4), queue(ready: 9, ageMs: 2 * 86_400_000))
        lossy.hasRecentLoss = true
        #expect(try findings(lossy) == ([.queueLosesRecords], []))
        old.partitions[0].retentionUsed = 0.7
        #expect(try findings(old).problems == [] && findings(old).notes.count == 1)
        var near = queue(ready: 9, ageMs: 60_000)
        near.partitions[0].retentionUsed = 0.8
        #expect(try findings(near).problems == [.queueNearRetention])
    }

    @Test func deadLettersAndPastLossAreNotes() throws {
        let notes = [
            "queue 'q' has lost 4 unsettled records to retention", "queue 'q' has sent 1 dead letter to topic 'q.dead'",
        ]
        #expect(try findings(queue(dead: 1, lost: 4)) == ([], notes))
    }

    @Test func `an old message that is not ready is a note`() throws {
        var stuck = queue()
        stuck.partitions[0].oldestUnsettledAgeMs = 2 * 86_400_000
        #expect(try findings(stuck).notes.map { $0.contains("still delayed or in flight") } == [true])
    }

    @Test func `only groups that were idle for thirty days are named`() {
        var answers = ClusterAnswers(cluster: ClusterState(name: "c", answeredBy: NodeID(1), ring: nil, members: []))
        answers.groupsIdleMs = ["old\n": 30 * 86_400_000, "monthly": 29 * 86_400_000]
        let note = #"1 consumer group has had no member for 30 days ("old\n"): 'stormo group delete NAME' removes one"#
        #expect(StatusReport(answers).notes.contains(note))
    }

    private func topic(_ name: String, _ cleanup: Cleanup) -> TopicInfo {
        TopicInfo(name: name, id: TopicID(1), configuration: TopicConfiguration(cleanup: cleanup), partitions: [])
    }

    @Test func `compaction under an owning queue is a note`() throws {
        var owning = queue()
        owning.configuration.ownsTopic = true
        let found = try findings(owning, topics: [topic("jobs", .compact)])
        #expect(found.problems == [] && found.notes.map { $0.hasPrefix("queue 'q' reads a compacted topic") } == [true])
        #expect(try findings(owning, topics: [topic("jobs", .delete), topic("other", .compact)]) == ([], []))
        #expect(try findings(queue(), topics: [topic("jobs", .compact)]) == ([], []))
    }

    @Test func `commands warn of every queue that reads a compacted topic`() {
        func warning(_ queues: [QueueInfo], _ cleanup: Cleanup = .compact) -> String? {
            CompactedQueues(queues, topics: [topic("jobs", cleanup)]).warning
        }
        #expect(warning([queue()])?.contains("a job can replace the waiting jobs of its key") == true)
        #expect(warning(Array(repeating: queue(), count: 4))?.hasPrefix("4 queues ('q', 'q', 'q', …) read") == true)
        #expect(warning([queue()], .delete) == nil && warning([queue(isTopicDeleted: true)]) == nil)
    }

    @Test func aStallIsANote() throws {
        var stalled = queue(ready: 9)
        stalled.partitions[0].isStalled = true
        let note = "queue 'q' has too many unsettled messages in 1 partition, where new records wait"
        #expect(try findings(stalled) == ([], [note]))
    }

    @Test func anUnknownBacklogIsNotShownAsZero() {
        let rows = QueueReport.lines([QueueReport(queue(ready: nil)), QueueReport(queue())]).dropFirst()
        #expect(
            rows.map { $0.split(separator: " ").joined(separator: " ") } == [
                "q jobs ? 2 3 0 0 ?", "q jobs 0 2 3 0 0 -",
            ])
    }

    @Test func variablesAreSafeForAnyKeyAndAcceptedByTheProgram() throws {
        let receipt = try #require(QueueReceipt(String(repeating: "0", count: 48)))
        func variables(key: [UInt8], header: [UInt8]) -> [String: String] {
            let record = Record(key: key, value: [], headers: [.init(name: "h", value: header)], timestampMs: 0)
            let message = QueueMessage(
                receipt: receipt, attempt: 1, position: .init(partition: 0, offset: 0), record: record)
            return MessageVariables.of(message, queue: "q", topic: "jobs")
        }
        let binary = variables(key: [0x61, 0], header: [0])
        #expect(binary["STORMO_MESSAGE_KEY"] == "" && binary["STORMO_MESSAGE_KEY_BASE64"] == "YQA=")
        #expect(binary["STORMO_MESSAGE_HEADERS"] == #"{"h":"\u0000"}"#)
        #expect(variables(key: [0x61], header: Array(repeating: 0x61, count: 200_000))["STORMO_MESSAGE_HEADERS"] == "")
        #expect(Set(binary.keys).isSubset(of: InternalVariables.all))
    }
}
