import Diagnosis
import StormoClient
import Testing
import Wire

@testable import Commands

/// The one model of what fails, as the commands show it.
@Suite struct AvailabilityTests {
    private typealias Scene = StatusReportTests.Scene

    private func scene(of size: UInt64, replicas: Int = 3, dead: Set<UInt64> = []) -> Scene {
        let states = (1...size).map { ($0, dead.contains($0) ? MemberState.dead : .alive) }
        return Scene(states: Dictionary(uniqueKeysWithValues: states), ringSize: size, replicationFactor: replicas)
    }

    private func topic(_ name: String, on replicas: [UInt64], isServed: Bool = true) -> TopicInfo {
        let nodes = replicas.map { NodeID($0) }
        let partition = PartitionInfo(
            index: 0, epoch: 1, primary: nodes.first ?? .none, replicas: nodes, inSync: nodes,
            extent: isServed ? LogExtent(firstOffset: 0, highWatermark: 1, bytes: 1) : nil)
        return TopicInfo(name: name, id: TopicID(1), configuration: .init(partitions: 1), partitions: [partition])
    }

    private func severity(_ scene: Scene) -> Severity { .worst(scene.report.problems) }

    @Test(arguments: 0..<40 as Range<UInt64>)
    func `the tolerance and drain foretell what a further failure does`(seed: UInt64) {
        var random = SplitMix64(seed: seed)
        let size = UInt64.random(in: 3...9, using: &random)
        var now = scene(of: size, replicas: size >= 5 && .random(using: &random) ? 5 : 3)
        let nodes = Array(1...size)
        now.topics = [topic("t", on: Array(nodes.shuffled(using: &random).prefix(now.replicationFactor)))]
        now.topics[0].configuration.replicationFactor = UInt16(now.replicationFactor)
        for node in nodes.shuffled(using: &random).prefix(.random(in: 0...2, using: &random)) {
            let fault = ["dead", "storage_read_only", "disk_stalled"].shuffled(using: &random)[0]
            if fault == "dead" {
                now.states[node] = .dead
            } else {
                now.statistics[node] = [fault: 1, "withdrawn": fault == "disk_stalled" ? 1 : 0]
            }
        }
        var isAnyFatal = severity(now) == .down
        for member in now.answers.cluster.ringMembers where now.states[member.id.rawValue] == .alive {
            var then = now
            then.states[member.id.rawValue] = .dead
            isAnyFatal = isAnyFatal || severity(then) == .down
            #expect(DrainCheck(member, now.answers).obstacles.isEmpty == (severity(then) != .down), "\(member.name)")
        }
        #expect((now.report.failuresTolerated == 0) == isAnyFatal)
    }

    @Test(arguments: [["disk_stalled": 1], ["disk_stalled": 1, "sync_wait_ms": 2_500]] as [[String: UInt64]])
    func `stalled disks take the writes down if they are a majority or have not withdrawn`(statistics: [String: UInt64])
    {
        var scene = Scene(statistics: [1: statistics])
        #expect(scene.report.problems.map(\.kind) == [.noQuorum, .slowDisk], "its clients wait for it")
        scene.statistics[1]?["withdrawn"] = 1
        #expect(scene.report.problems.map(\.kind) == [.slowDisk])
        scene.statistics[2] = statistics
        #expect(scene.report.problems.first?.line == "100 % of all keys cannot be written: get n1 or n2 to work again")
        let doctor = DoctorReport(scene.answers, [:])
        #expect(doctor.severity == .down && doctor.lines.contains("note     nodes         1 of 3 work"))
    }

    @Test func `disks that are only slow take nothing down`() {
        let slow: [String: UInt64] = ["disk_stalled": 0, "recent_slow_sync_intervals": 9, "recent_slow_sync_ms": 2_400]
        #expect(severity(Scene(statistics: [1: slow, 2: slow, 3: slow])) == .degraded)
    }

    @Test func `no further node may fail beside a dead one`() {
        let scene = scene(of: 3, dead: [3])
        #expect(scene.report.failuresTolerated == 0 && Scene().report.failuresTolerated == 1)
        #expect(
            DoctorReport(scene.answers, [:]).lines.contains(
                "note     redundancy    no further node may fail at present"))
    }

    @Test func `nodes that only this process misses are unknown, and not blamed`() {
        let scene = Scene(silent: [2, 3])
        #expect(scene.report.problems.map(\.kind) == [.noAnswer, .noAnswer])
        #expect(DoctorReport(scene.answers, [:]).checks.first?.severity == "unknown")
        #expect(!DrainCheck(scene.answers.cluster.ringMembers[0], scene.answers).obstacles.isEmpty)
    }

    @Test func `a node that alone connects the others may not fail`() {
        let scene = Scene(failures: [[1, 2]: "timed out", [2, 1]: "timed out"])
        #expect(severity(scene) == .degraded && scene.report.failuresTolerated == 0)
        #expect(scene.answers.cluster.ringMembers.map { DrainCheck($0, scene.answers).obstacles.count } == [0, 0, 1])
    }

    @Test func `describe marks dead replicas and partitions that take no records`() {
        func report(_ topic: TopicInfo, dead: Set<UInt64>) -> TopicReport {
            let answers = scene(of: 5, replicas: 5, dead: dead).answers
            return TopicReport(topic, in: answers.cluster, model: Availability(answers))
        }
        let served = topic("t", on: [1, 2, 3])
        #expect(
            [[4], [3], [2, 3]].map { report(served, dead: $0).partitions[0].state } == [
                "ok", "under_replicated", "not_writable",
            ])
        #expect(report(served, dead: [2, 3]).lines.last?.contains("n1,n2 (down),n3 (down)") == true)
        let unreadable = report(topic("t", on: [], isServed: false), dead: [2, 3])
        #expect(unreadable.partitions[0].state == "unavailable" && unreadable.lines[0].contains(" 3 replicas"))
    }

    @Test func `exactly the queues whose registers or topic are lost are named`() throws {
        var answers = scene(of: 8, dead: [1, 2]).answers
        let ring = try #require(answers.cluster.ring)
        answers.topics = .failure(.noQuorum("too few"))
        answers.survivingTopics = SurvivingTopics(topics: [], unreadable: ["lost"])
        answers.queuePlaces = (0..<100).map { QueuePlace(name: "q\($0)", topic: $0 == 0 ? "lost" : nil) }
        let failing = answers.queuePlaces.filter { queue in
            queue.topic != nil
                || Set(ring.replicas(of: queue.registers(partitions: 0)[0].token)).isSuperset(of: [
                    NodeID(1), NodeID(2),
                ])
        }.map(\.name).sorted()
        let problem = ClusterDiagnosis(answers).problems.first { $0.kind == .queueUnavailable }
        #expect((2..<100).contains(failing.count))
        #expect(problem?.line.hasSuffix(": \(failing.joined(separator: ", ")): start n1 and n2") == true)
    }

    @Test func `a link is not called slow beside equal ones`() {
        func notes(_ ms: UInt64) -> [String] {
            let usual: [String: UInt64] = ["peer_round_trip_ms": 194]
            return Scene(statistics: [1: usual, 2: usual, 3: ["peer_round_trip_ms": ms, "distant": 1]]).report.notes
        }
        #expect(notes(201).isEmpty && notes(400).count == 1)
    }
}
