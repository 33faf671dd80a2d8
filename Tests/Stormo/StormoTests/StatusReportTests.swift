import Diagnosis
import StormoClient
import Testing
import Wire

@testable import Commands
@testable import Stormo

/// What `stormo status` makes of the nodes' answers.
@Suite struct StatusReportTests {
    private func topic(_ name: String, _ partitions: [PartitionInfo]) -> TopicInfo {
        TopicInfo(
            name: name, id: TopicID(1), configuration: TopicConfiguration(partitions: UInt32(partitions.count)),
            partitions: partitions)
    }

    private func partition(_ index: UInt32, inSync: [UInt64] = [1, 2, 3], records: UInt64? = 10) -> PartitionInfo {
        PartitionInfo(
            index: index, epoch: 1, primary: NodeID(inSync.first ?? 0), replicas: [1, 2, 3].map { NodeID($0) },
            inSync: inSync.map { NodeID($0) },
            extent: records.map { LogExtent(firstOffset: 5, highWatermark: 5 + $0, bytes: 100 * $0) })
    }

    private func expect(
        _ scene: Scene, _ problems: [(Problem.Kind, String)], sourceLocation: SourceLocation = #_sourceLocation
    ) {
        let found = scene.report.problems
        #expect(found.map(\.kind) == problems.map(\.0), "\(found)", sourceLocation: sourceLocation)
        for (found, (_, text)) in zip(found, problems) { #expect(found.line == text, sourceLocation: sourceLocation) }
    }

    @Test func `a cluster that is well fits a small terminal and has no problems`() {
        var scene = Scene()
        scene.topics = [topic("energyguard.readings.dead", [partition(0), partition(1)])]
        let report = scene.report
        #expect(report.problems.isEmpty && report.notes.isEmpty)
        let lines = report.lines(withStatistics: false)
        #expect(lines[0] == "cluster c: ok, 3 of 3 nodes alive, ring 1, 3 replicas")
        #expect(lines[3].hasPrefix("n1    alive  10.0.0.1:7400  z"), "the address that it has now: \(lines[3])")
        #expect(lines.last == "energyguard.readings.dead           2       20  2.0 KiB  ok")
        #expect(lines.allSatisfy { $0.count <= 80 })
    }

    // MARK: Delays and redundancy

    /// What a node reports, the age that belongs to it, and the finding.
    private static let delays: [([String: UInt64], String, Problem.Kind, String)] = [
        (
            ["recent_pauses": 60, "recent_paused_ms": 24_000], "recent_pause_age_ms", .nodePaused,
            "n2 was paused 60 times in the last minute, for 24s in all"
        ),
        (
            ["recent_in_sync_changes": 206, "recent_in_sync_intervals": 30, "recent_in_sync_partitions": 4],
            "recent_in_sync_age_ms", .inSyncFlapping,
            "the in-sync sets of n2's partitions changed 206 times in the last minute"
        ),
        (
            ["recent_request_p99_us": 4_600_000, "recent_slow_intervals": 12], "recent_slow_age_ms", .slowRequests,
            "requests to n2 had a p99 of 4.6 s in the last minute"
        ),
    ]

    @Test(arguments: [("flush", "flushed to the database"), ("journal", "sync the journal"), ("replicas", "replicas")])
    func `a node that slows its writers names the cause`(_ cause: String, _ words: String) {
        var scene = Scene()
        scene.statistics[2] = ["writes_slowed_by_\(cause)": 1]
        let text = scene.report.problems.first?.text ?? ""
        #expect(scene.report.problems.map(\.kind) == [.writesSlowed])
        #expect(text.hasPrefix("n2 slows its writers: ") && text.contains(words))
        #expect(DoctorReport(scene.answers, [:]).lines.contains("problem  latency       \(text)"))
    }

    @Test func `a node that slows its publishers is reported`() {
        var scene = Scene()
        scene.statistics[2] = ["publishes_slowed": 1]
        #expect(scene.report.problems.map(\.kind) == [.writesSlowed])
    }

    @Test func `doctor sums up the runs, and warns of late merges and much dead space`() {
        var scene = Scene()
        func storage() -> DoctorReport.Check? { DoctorReport(scene.answers, [:]).checks.first { $0.name == "storage" } }
        #expect(storage()?.severity == "unknown")
        scene.statistics[1] = ["storage_runs": 2, "storage_run_bytes": 1_000, "storage_dead_bytes": 999]
        scene.statistics[2] = [
            "storage_runs": 40, "storage_range_runs_max": 12, "storage_run_bytes": 10 << 30,
            "storage_dead_bytes": 4 << 30,
        ]
        #expect(storage()?.severity == "ok" && storage()?.text.contains("in 42 runs") == true)
        scene.statistics[2]?["storage_range_runs_max"] = 20
        scene.statistics[2]?["storage_dead_bytes"] = 7 << 30
        #expect(storage()?.problems.map(\.kind) == [.mergesBehind, .deadSpace])
        #expect(storage()?.problems.last?.fix.contains("stormo node compact n2") == true)
        scene.statistics[2]?["storage_compaction_ranges_left"] = 5
        #expect(storage()?.problems.map(\.kind) == [.mergesBehind])
    }

    @Test(arguments: [Statistic.storageSetbacks.name, Statistic.storageRunsDamaged.name])
    func `doctor names a failing file, and does not blame the writers`(cause: String) {
        var scene = Scene()
        scene.statistics[2] = [
            "storage_runs": 40, "storage_range_runs_max": 20, cause: 1, Statistic.storageFailingFile.name: 12,
        ]
        let problems = DoctorReport(scene.answers, [:]).checks.flatMap(\.problems).map { "\($0)" }
        #expect(problems.count { $0.contains("runs/12.run") } == 1 && !problems.contains { $0.contains("write less") })
    }

    @Test func `doctor reports a stuck transaction under keys`() {
        var scene = Scene()
        scene.statistics[1] = ["transactions_overdue": 1, "transaction_overdue_ms": 12_000]
        let keys = DoctorReport(scene.answers, [:]).checks.first { $0.name == "keys" }
        #expect(keys?.problems.map(\.kind) == [.transactionStuck])
        scene.statistics[1] = ["transactions_overdue": 9, "transaction_overdue_ms": 3_000]
        #expect(ClusterDiagnosis(scene.answers).problems.isEmpty)
    }

    @Test func `an undecided transaction names its keys and the nodes that would free them`() throws {
        var answers = Scene().answers
        let member = try #require(answers.cluster.ringMembers.last)
        let keys = [Key("stock\u{1B}[2J"), SystemKeys.outcome.key("ada/secret")]
        let vote = TransactionWaits.Vote(
            ageMs: 12_000, isCommitted: false, keys: keys, partitions: [], missing: [member.id])
        answers.waits = [
            NodeID(1): .init(votes: [vote], migrationObstacle: ""),
            NodeID(2): .init(votes: [vote], migrationObstacle: ""),
        ]
        let lines = ClusterDiagnosis(answers).problems.map(\.line)
        #expect(
            lines.count == 1 && lines[0].contains(#"lock "stock\u{1B}[2J": bring back \#(member.name),"#), "\(lines)")
    }

    @Test(arguments: delays)
    func `a delay is a problem while it goes on, and then a note`(
        _ statistics: [String: UInt64], _ age: String, _ kind: Problem.Kind, _ text: String
    ) {
        var scene = Scene()
        scene.statistics[2] = statistics.merging([age: 500]) { $1 }
        #expect(scene.report.problems.map(\.kind) == [kind] && scene.report.problems.first?.text == text)
        #expect(DoctorReport(scene.answers, [:]).lines.contains("problem  latency       \(text)"))
        scene.statistics[2]?[age] = 25_000
        #expect(scene.report.problems.isEmpty && scene.report.notes == ["\(text); that ended 25s ago"])
        #expect(DoctorReport(scene.answers, [:]).lines.contains("note     latency       \(text); that ended 25s ago"))
    }

    @Test(
        arguments: [
            // One long stall; a few short ones.
            ["recent_pauses": 1, "recent_paused_ms": 20_000], ["recent_pauses": 8, "recent_paused_ms": 2_400],
            // A follower of many partitions restarts; many partitions move one after the other.
            ["recent_in_sync_changes": 800, "recent_in_sync_intervals": 4, "recent_in_sync_partitions": 100],
            ["recent_in_sync_changes": 300, "recent_in_sync_intervals": 50, "recent_in_sync_partitions": 100],
            // A failover; rare outliers.
            ["recent_request_p99_us": 2_400_000, "recent_slow_intervals": 2],
            ["recent_request_p99_us": 40_000, "recent_slow_intervals": 9],
        ] as [[String: UInt64]])
    func `ordinary events are not delays`(_ statistics: [String: UInt64]) {
        var scene = Scene()
        scene.statistics[2] = statistics.merging(Self.delays.map { ($0.1, 0) }) { $1 }
        #expect(scene.report.problems.isEmpty && scene.report.notes.isEmpty)
    }

    @Test func `a lost data directory is a problem of the disks`() {
        var scene = Scene()
        scene.statistics[3] = ["data_directory_lost": 1, "storage_read_only": 1]
        let disks = DoctorReport(scene.answers, [:]).checks.first { $0.name == "disks" }
        #expect(scene.report.problems.map(\.kind) == [.dataDirectoryLost] && disks?.problems == scene.report.problems)
    }

    @Test(
        arguments: [
            (1, 3, "keys have one copy: add 2 nodes ('stormo ring add NODE')"),
            (2, 3, "keys need both of their 2 replicas: add a node ('stormo ring add NODE')"),
            (3, 1, "keys have one copy: run 'stormo ring set-replicas 3'"),
        ] as [(UInt64, Int, String)])
    func `a cluster that tolerates no failure is informed, and still ok`(
        _ nodes: UInt64, _ factor: Int, _ reason: String
    ) {
        var scene = Scene()
        (scene.ringSize, scene.replicationFactor) = (nodes, factor)
        scene.states = scene.states.filter { $0.key <= nodes }
        let note = "the cluster tolerates no node failure, \(reason)"
        #expect(scene.report.problems.isEmpty && scene.report.notes == [note])
        #expect(scene.report.lines(withStatistics: false)[0].hasSuffix(", tolerates no failure"))
        let doctor = DoctorReport(scene.answers, [:])
        #expect(doctor.severity == .ok && doctor.lines.contains("note     redundancy    \(note)"))
    }

    @Test func `a topic that needs every replica is named`() {
        var scene = Scene()
        scene.topics = [topic("safe", [partition(0)]), topic("strict", [partition(0)])]
        scene.topics[1].configuration.minInSync = 3
        #expect(scene.report.problems.isEmpty && scene.report.notes.count == 1)
        #expect(scene.report.notes.first?.hasPrefix("topic strict tolerates no node failure") == true)
    }

    @Test func `the tolerance is the least of keys and topics`() {
        var scene = Scene(ringSize: 5, replicationFactor: 5)
        scene.states = [1: .alive, 2: .alive, 3: .alive, 4: .alive, 5: .alive]
        #expect(scene.report.failuresTolerated == 2)
        scene.topics = [topic("narrow", [partition(0)])]
        #expect(scene.report.failuresTolerated == 1)
        #expect(scene.report.notes.contains { $0.hasPrefix("topic narrow tolerates only 1 node failure, fewer than") })
    }

    @Test(
        arguments: [([0, 0, 150], true), ([30, 30, 150], true), ([0, 0, 15], false), ([80, 90, 150], false)]
            as [([UInt64], Bool)])
    func `a node behind a slow link is named`(roundTripsMs: [UInt64], isNamed: Bool) {
        var scene = Scene()
        for (index, ms) in roundTripsMs.enumerated() {
            scene.statistics[UInt64(index + 1)] = ["peer_round_trip_ms": ms]
        }
        #expect(scene.report.problems.isEmpty)
        #expect(scene.report.notes.map { $0.hasPrefix("n3 is behind a slow link") } == (isNamed ? [true] : []))
    }

    @Test func `names cannot control the terminal or add lines`() {
        var scene = Scene()
        scene.names = [3: "n\u{1B}[2J\r\nok\u{9B}", 4: "spare\u{1B}]0;title\u{7}"]
        scene.states = [1: .alive, 2: .alive, 3: .dead, 4: .alive]
        for lines in [scene.report.lines(withStatistics: true), DoctorReport(scene.answers, [:]).lines] {
            #expect(lines.contains { $0.contains(#"n\x1B[2J\r\nok"#) })
            #expect(!lines.joined().unicodeScalars.contains { $0.properties.generalCategory == .control })
        }
    }

    // MARK: Nodes

    @Test func `a dead node is to be started or replaced`() {
        var scene = Scene()
        scene.states[3] = .dead
        expect(
            scene,
            [
                (
                    .nodeDown,
                    "n3 is dead: start it again (systemctl restart stormo-node); if it is lost, run 'stormo ring replace n3 NEW-NODE'"
                )
            ])
        scene.states[3] = .left
        expect(
            scene,
            [
                (
                    .nodeDown,
                    "n3 was stopped: start it again (systemctl restart stormo-node); if it is lost, run 'stormo ring replace n3 NEW-NODE'"
                )
            ])
        #expect(scene.report.nodes[2].statistics == nil, "nothing is known of it")
        scene.states[4] = .alive
        expect(
            scene,
            [
                (
                    .nodeDown,
                    "n3 was stopped: start it again (systemctl restart stormo-node); if it is lost, run 'stormo ring replace n3 n4'"
                )
            ])
        #expect(scene.report.notes.isEmpty, "n4 is not to be added beside it")
    }

    @Test func `a quorum that was lost a moment ago is noticed though all are called alive`() {
        var answers = Scene().answers
        answers.topics = .failure(.noQuorum("no answer in time: n2, n3"))
        #expect(StatusReport(answers).problems.map(\.kind) == [.noQuorum, .topicsUnknown])
    }

    @Test func `a lost node is not to be replaced alone while another is dead`() {
        var scene = Scene()
        (scene.ringSize, scene.replicationFactor) = (5, 5)
        scene.states = [1: .alive, 2: .dead, 3: .dead, 4: .alive, 5: .alive, 6: .alive]
        let fixes = scene.report.problems.filter { $0.kind == .nodeDown }.map(\.fix)
        let fix =
            "start it again (systemctl restart stormo-node); if it is lost, start the other dead nodes first, or run 'stormo ring replace n2,n3 n6'"
        #expect(fixes == [fix, fix])
    }

    @Test func `no replacement is proposed while keys lack a majority`() {
        var scene = Scene()
        scene.states = [1: .alive, 2: .dead, 3: .dead, 4: .alive]
        let fixes = scene.report.problems.filter { $0.kind == .nodeDown }.map(\.fix)
        #expect(fixes.count == 2 && fixes.allSatisfy { $0.contains("salvage") && !$0.contains("replace") })
    }

    @Test func `a reinstalled host takes the place of what it was before`() {
        var scene = Scene()
        scene.states = [1: .alive, 2: .alive, 3: .dead, 4: .alive]
        scene.names[4] = "n3"
        expect(
            scene,
            [
                (
                    .nodeReinstalled,
                    "n3 (\(NodeID(4))) is new on the host of n3: run 'stormo ring replace n3 n3'"
                )
            ])
        #expect(scene.report.notes.isEmpty, "it is not to be added beside the previous one")
        // Beside a ring that is whole, a node is a spare one.
        scene.states[3] = .alive
        scene.names[4] = "n4"
        #expect(scene.report.problems.isEmpty)
        #expect(scene.report.notes == ["n4 holds no keys: 'stormo ring add n4' gives it its share"])
    }

    @Test func `keys without a quorum come first`() {
        var scene = Scene()
        scene.states[2] = .dead
        scene.states[3] = .dead
        let problems = scene.report.problems
        #expect(problems.map(\.kind) == [.noQuorum, .nodeDown, .nodeDown])
        #expect(problems[0].line == "100 % of all keys cannot be read or written: get n2 or n3 to work again")
        // Two full disks of three leave reads, and no writes.
        scene = Scene()
        scene.statistics = [1: ["storage_read_only": 1], 2: ["storage_read_only": 1]]
        #expect(scene.report.problems.map(\.kind) == [.noQuorum, .readOnly, .readOnly])
        #expect(scene.report.problems[0].line == "100 % of all keys cannot be written: get n1 or n2 to work again")
    }

    @Test(
        arguments: [
            (
                ["storage_read_only": 1], .readOnly,
                "n1 is read-only, its disk is full or has failed: free space, it goes on by itself"
            ),
            (
                ["recovering": 1, "recovery_ranges_total": 12, "recovery_ranges_done": 5], .recovering,
                "n1 recovers lost keys from the other replicas, 5 of 12 ranges: keep those running"
            ),
            (
                ["recovering": 1, "rollbacks_total": 1, "recovery_ranges_total": 12], .recovering,
                "n1 recovers lost keys from the other replicas, 0 of 12 ranges: keep those running; if a majority of the data directories was restored, start all nodes once with --accept-rollback"
            ),
            (
                ["records_damaged": 3], .damagedData,
                "n1 has 3 damaged records to repair: its log names the partitions; start all of their replicas, and replace none. If no replica has a good copy, see 'stormo backup salvage --help'"
            ),
            (
                ["logs_in_conflict": 2], .logConflict,
                "n1 keeps committed records that the primary lacks, in 2 of its partitions: its log names them; choose the log that stays, which discards the records that only the others have: stormo topic elect TOPIC PARTITION --node NODE --unclean"
            ),
        ] as [([String: UInt64], Problem.Kind, String)])
    func `a node reports its own trouble`(_ statistics: [String: UInt64], _ kind: Problem.Kind, _ text: String) {
        var scene = Scene()
        scene.statistics[1] = statistics
        expect(scene, [(kind, text)])
    }

    @Test func `a node that lives and does not answer is a problem, not a row of zeros`() {
        var scene = Scene()
        scene.silent = [2]
        #expect(scene.report.problems.map(\.kind) == [.noAnswer])
        #expect(scene.report.problems[0].text.hasPrefix("n2 is alive, but does not answer this command ("))
        #expect(scene.report.lines(withStatistics: true).count > 3)
    }

    @Test(
        arguments: [
            (["registers_damaged": 1_234], "n1 repairs 1,234 damaged keys"),
            (
                ["hints_pending": 2_000, "hints_bytes": 1 << 20, "hints_oldest_ms": 90_000],
                "n1 keeps 2,000 writes (1.0 MiB) for nodes that missed them, the oldest written 1m30s ago"
            ),
        ] as [([String: UInt64], String)])
    func `what a node does about it itself is a note`(_ statistics: [String: UInt64], _ note: String) {
        var scene = Scene()
        scene.statistics[1] = statistics
        #expect(scene.report.notes == [note] && scene.report.problems.isEmpty)
        #expect(scene.report.lines(withStatistics: false).last == "note: \(note)")
    }

    // MARK: Clocks and connections

    @Test func `a clock that the others disagree with is wrong`() {
        var scene = Scene()
        scene.aheadMs = [1: 300, 2: -150]
        expect(scene, [])
        scene.aheadMs = [3: 3_000]
        // Nobody takes its answers, this command neither.
        scene.silent = [3]
        expect(
            scene,
            [
                (
                    .wrongClock,
                    "the clock of n3 is 3.0 s ahead: set it right (NTP): timedatectl set-ntp true"
                )
            ])
        scene.aheadMs = [3: -89_997]
        scene.silent = []
        expect(
            scene,
            [
                (
                    .wrongClock,
                    "the clock of n3 is 1m30s behind: set it right (NTP): timedatectl set-ntp true"
                )
            ])
        scene.aheadMs = [2: 2_000, 3: -2_000]
        expect(
            scene,
            [
                (
                    .wrongClock,
                    "the clocks of n1, n2, n3 are up to 4.0 s apart: set them right (NTP): timedatectl set-ntp true"
                )
            ])
    }

    @Test func `a connection that only works one way is reported with the way that does not`() {
        var scene = Scene()
        scene.failures[[2, 1]] = "connection refused"
        // What n1 misses of n2 follows from it.
        scene.silences[[1, 2]] = 60_000
        expect(
            scene,
            [
                (
                    .notConnected,
                    "n2 does not reach n1 at 10.0.0.1:7400 (connection refused): check its --advertise address and firewalls: stormo wire ping --all"
                )
            ])
        scene.failures[[3, 1]] = "connection refused"
        #expect(scene.report.problems[0].line.hasPrefix("n2, n3 do not reach n1 at "))
    }

    @Test func `packets that get lost between two nodes are noticed by the silence`() {
        var scene = Scene()
        scene.silences = [[1, 2]: 60_000, [2, 1]: 60_000]
        let problems = scene.report.problems
        #expect(problems.map(\.kind) == [.notConnected, .notConnected])
        #expect(problems[0].line.hasPrefix("n2 does not reach n1 at 10.0.0.1:7400 (silent for 1m)"), "\(problems)")
        // Who is not heard of is the one that does not get through.
        scene.silences = [[3, 1]: 60_000]
        #expect(scene.report.problems.map(\.line).first?.hasPrefix("n1 does not reach n3 at 10.0.0.3:7400") == true)
        // Two nodes are not probed in every moment.
        scene.silences = [[1, 2]: 3_000]
        expect(scene, [])
    }

    @Test func `a node that only the others do not reach is not to be replaced`() {
        var scene = Scene()
        scene.states[3] = .dead
        var answers = scene.answers
        #expect(ClusterDiagnosis(answers).problems.map(\.text) == ["n3 is dead"])
        answers.reachedFromHere = [NodeID(3)]
        let problem = ClusterDiagnosis(answers).problems.first
        #expect(problem?.text.contains("runs and answers here") == true && problem?.fix.contains("replace") == false)
    }

    @Test func `credentials on disk that cannot be used are a problem before the next start`() {
        var scene = Scene()
        scene.statistics[2] = ["credentials_unusable": 1]
        #expect(scene.report.problems.map(\.kind) == [.credentialsUnusable])
        let member = scene.answers.cluster.ringMembers.first { $0.id == NodeID(2) }
        #expect(member.map { DrainCheck($0, scene.answers).obstacles.count } == 1)
    }

    // MARK: Topics

    @Test(arguments: [0, 1] as [UInt64]) func `a trailing node counts while its primaries say that it keeps up`(
        lagging: UInt64
    ) {
        var scene = Scene()
        scene.topics = [topic("t", [partition(0, inSync: [1, 2])])]
        scene.statistics = [1: ["partitions_under_replicated": lagging], 3: ["trailing": 1]]
        #expect(scene.report.problems.map(\.kind) == (lagging == 0 ? [] : [.underReplicated]))
        #expect(scene.report.notes.contains { $0.hasPrefix("the disk of n3") })
        #expect(DoctorReport(scene.answers, [:]).checks.flatMap(\.notes).contains { $0.hasPrefix("the disk of n3") })
        #expect(DrainCheck(scene.answers.cluster.ringMembers[0], scene.answers).obstacles.count == lagging)
    }

    @Test func `records are unknown while a partition has no primary, never 0`() {
        var scene = Scene()
        scene.topics = [topic("t", [partition(0), partition(1, inSync: [2, 1, 3], records: nil)])]
        let report = scene.report
        #expect(report.topics?.first?.records == nil && report.topics?.first?.withoutPrimary == 1)
        #expect(report.lines(withStatistics: false).contains("t               2        ?     ?  1 without primary"))
        expect(
            scene,
            [
                (
                    .noPrimary,
                    "1 partition of t has no active primary yet: n1, n2 or n3 takes over in a moment, ask again; if that lasts, their logs were lost or restored: see 'stormo topic elect --help'"
                )
            ])
    }

    @Test func `a late primary leaves only its own partitions unknown`() {
        var scene = Scene()
        let unserved = partition(1, inSync: [2, 1, 3], records: nil)
        scene.topics = [topic("t", [partition(0), unserved])]
        var answers = scene.answers
        answers.lateNodes = [unserved.primary]
        #expect(StatusReport(answers).problems.map(\.kind) == [.topicsUnknown])
        #expect(StatusReport(answers).topics?.first?.state == "1 unknown")
        answers.lateNodes = [NodeID(3)]
        #expect(StatusReport(answers).problems.map(\.kind) == [.noPrimary])
    }

    @Test func `a partition whose in-sync replicas are all down names them`() {
        var scene = Scene()
        scene.states[3] = .dead
        scene.topics = [topic("t", [partition(0, inSync: [3], records: nil)])]
        let problems = scene.report.problems
        #expect(problems.map(\.kind) == [.nodeDown, .noData])
        #expect(
            problems[1].line
                == "1 partition of t cannot be used: start n3, which had all records; if lost, see 'stormo topic elect --help'"
        )
    }

    @Test func `under-replicated partitions are counted over all topics`() {
        var scene = Scene()
        scene.topics = [
            topic("a", [partition(0, inSync: [1, 2]), partition(1)]), topic("b", [partition(0, inSync: [2, 1])]),
        ]
        expect(
            scene,
            [
                (
                    .underReplicated,
                    "2 partitions of 2 topics are under-replicated, without n3: catching up, ask again in a moment"
                )
            ])
        #expect(scene.report.topics?.map(\.state) == ["1 under-replicated", "1 under-replicated"])
        scene.states[3] = .dead
        #expect(
            scene.report.problems.last?.line.hasSuffix("without n3: they catch up by themselves once it runs") == true)
    }

    @Test func `an in-sync set with dead members takes no records`() {
        var scene = Scene()
        scene.states[2] = .dead
        scene.states[3] = .dead
        // The set cannot get smaller than publishing needs: n2 stays in it.
        scene.topics = [topic("t", [partition(0, inSync: [1, 2])])]
        #expect(scene.report.problems.last?.kind == .notWritable)
        #expect(
            scene.report.problems.last?.line
                == "1 partition of t takes no records, too few replicas are in sync: start n2 or n3")
    }
}
