import Diagnosis
import HTTPTypes
import JSON
import StormoClient
import Wire
import WireTransport

/// The cluster as a whole, for people who watch it: what is wrong, how its parts are, the last hour, and what has happened.
struct ClusterRoutes {
    /// How long an answer is repeated, in milliseconds: any number of displays cost the nodes as much as one.
    private static let overviewMs: UInt64 = 1_500
    private static let historyMs: UInt64 = 5_000
    /// Events of all nodes in one answer, unless the request has a `limit`.
    static let eventsDefault = 200
    /// The upper end is more than all nodes keep together.
    static let eventLimits = 1...100_000

    private let overview: SharedAnswer<[UInt8]>
    private let history: SharedAnswer<[UInt8]>
    private let events: SharedAnswer<ClusterEvents>

    init(services: GatewayServices) {
        let (client, view) = (services.client, services.clusterView)
        overview = SharedAnswer(maxAgeMs: Self.overviewMs) { try await Self.overview(client, view) }
        let histories = NodeHistories()
        history = SharedAnswer(maxAgeMs: Self.historyMs) { await Self.history(client, histories) }
        events = SharedAnswer(maxAgeMs: Self.overviewMs) { await Self.events(client) }
    }

    var routes: [Route] {
        let (overview, history, events) = (overview, history, events)
        return [
            Route(.get, "/cluster", .client, .overview, touches: .everything) { _ in .json(try await overview.value())
            },
            Route(.get, "/cluster/history", .client, .history, touches: .everything) { _ in
                .json(try await history.value())
            },
            Route(.get, "/cluster/events", .client, .events, touches: .everything) { call in
                let limit = try call.query.integer("limit", in: Self.eventLimits) ?? Self.eventsDefault
                return .json(Self.document(try await events.value(), limit: limit))
            },
        ]
    }

    // MARK: The cluster now

    private static func overview(_ client: StormoClient, _ view: SharedAnswer<ClusterAnswers>) async throws -> [UInt8] {
        let reached = SideTask {
            await client.fromNodes { client, node throws(ClientError) in
                try await client.reach(from: node, waitMs: 500)
            }
        }
        let answers = try await ClusterAnswers.settled(retries: 1) { try await view.value() }
        return document(answers, await reached.value)
    }

    private static func document(_ answers: ClusterAnswers, _ reached: [NodeID: Reach]) -> [UInt8] {
        let cluster = answers.cluster
        let diagnosis = ClusterDiagnosis(answers)
        let problems = diagnosis.problems
        let members = cluster.ringMembers.sorted { ($0.name, $0.id) < ($1.name, $1.id) }
        let labels = NodeLabels(members)
        var writer = JSONWriter(capacity: 16_384)
        writer.object { writer in
            writer.member("name", cluster.name)
            writer.member("severity", Severity.worst(problems).rawValue)
            writer.name("problems")
            writer.array { writer in
                for problem in problems {
                    writer.object {
                        $0.member("kind", problem.kind.rawValue)
                        $0.member("severity", problem.kind.severity.rawValue)
                        $0.member("text", problem.text)
                        $0.member("fix", problem.fix)
                    }
                }
            }
            writer.strings("notes", diagnosis.notes)
            writer.member("failures_tolerated", diagnosis.model.failuresTolerated)
            writer.name("backup")
            if let backups = answers.backups { writer.backups(backups) } else { writer.null() }
            writer.name("ring")
            if let ring = cluster.ring {
                writer.ring(ring, members.map(\.id), answers.statistics)
            } else {
                writer.null()
            }
            writer.name("nodes")
            writer.array { writer in
                for member in members { writer.node(member, answers, labels[member.id]) }
            }
            writer.name("connections")
            writer.array { writer in
                for from in members {
                    for to in members where to.id != from.id {
                        let found = reached[from.id]?.peers.first { $0.node == to.id }
                        writer.object {
                            $0.member("from", labels[from.id])
                            $0.member("to", labels[to.id])
                            $0.member("known", reached[from.id] != nil)
                            $0.member("round_trip_ms", found?.roundTripUs.map { Double($0) / 1_000 })
                            $0.member("problem", found?.failure)
                        }
                    }
                }
            }
            writer.name("topics")
            writer.topics(answers, diagnosis.model, labels)
            writer.name("groups")
            if let groups = answers.groups { writer.groups(groups) } else { writer.null() }
            writer.name("queues")
            if let queues = answers.queues { writer.queues(queues) } else { writer.null() }
            writer.strings(
                "others",
                cluster.members.filter {
                    $0.state == .alive && $0.identity.role != .tool && cluster.ring?.member($0.identity.id) == nil
                }.map(\.identity.name).sorted())
        }
        return writer.bytes
    }

    // MARK: The last hour

    private static func history(_ client: StormoClient, _ histories: NodeHistories) async -> [UInt8] {
        let nodes = await client.fromNodes { client, node throws(ClientError) in try await client.history(of: node) }
        let history = ClusterHistory(histories.add(nodes, nowMs: SystemClock.wallMs))
        var writer = JSONWriter(capacity: 65_536)
        writer.object { writer in
            writer.member("interval_ms", history.intervalMs)
            writer.name("samples")
            writer.array { writer in
                for sample in history.samples {
                    writer.object { writer in
                        writer.member("time", Timestamp.rfc3339(milliseconds: sample.timeMs))
                        for name in ClusterHistory.operations {
                            guard let rates = sample.operations[name] else { continue }
                            writer.name(name)
                            writer.object {
                                $0.member("per_second", rates.perSecond)
                                $0.member("median_ms", rates.medianMs)
                                $0.member("p99_ms", rates.p99Ms)
                            }
                        }
                        writer.member("records_per_second", sample.recordsPerSecond)
                        writer.member("bytes_per_second", sample.bytesPerSecond)
                    }
                }
            }
        }
        return writer.bytes
    }

    // MARK: What has happened

    private static func events(_ client: StormoClient) async -> ClusterEvents {
        let nodes = await client.fromNodes { client, node throws(ClientError) in try await client.events(of: node) }
        let labels = NodeLabels(client.cluster?.ringMembers ?? [])
        return ClusterEvents(nodes.map { (labels[$0.key], $0.value) }, max: .max)
    }

    private static func document(_ all: ClusterEvents, limit: Int) -> [UInt8] {
        var writer = JSONWriter(capacity: 16_384)
        writer.object { writer in
            writer.member("omitted", max(0, all.events.count - limit))
            writer.name("items")
            writer.array { writer in
                for (nodes, event) in all.events.prefix(limit) {
                    writer.object {
                        $0.member("time", Timestamp.rfc3339(milliseconds: event.timeMs))
                        $0.strings("nodes", nodes)
                        $0.member("level", "\(event.level)")
                        $0.member("text", event.text)
                    }
                }
            }
        }
        return writer.bytes
    }
}

extension JSONWriter {
    fileprivate mutating func backups(_ status: BackupStatus) {
        object {
            $0.member("age_sec", status.ageMs.map { Double($0) / 1_000 })
            $0.member("copy_age_sec", status.copyAgeMs.map { Double($0) / 1_000 })
            $0.member("copied", status.successes[.copied] != nil)
            $0.member("interval_sec", status.intervalMs.map { Double($0) / 1_000 })
        }
    }

    /// Groups with how far behind they are.
    fileprivate mutating func groups(_ groups: [GroupState]) {
        array { writer in
            for group in groups {
                writer.object {
                    $0.member("name", group.name)
                    $0.strings("topics", Set(group.partitions.map(\.topic)).sorted())
                    $0.member("members", group.members.count)
                    $0.member("lag", group.lagRecords)
                    $0.member("lag_seconds", group.lagMs.map { Double($0) / 1_000 })
                }
            }
        }
    }

    /// The ring as a circle: parts in the order of their tokens, each with its share and the place of its first replica's node.
    fileprivate mutating func ring(_ ring: Ring, _ nodes: [NodeID], _ statistics: [NodeReport]) {
        let places = Dictionary(nodes.enumerated().map { ($1, $0) }) { first, _ in first }
        object { writer in
            writer.member("epoch", ring.epoch.rawValue)
            writer.member("replicas", ring.replicas)
            writer.member("replication_factor", ring.replicationFactor)
            writer.name("segments")
            writer.array { writer in
                for segment in ring.segments {
                    writer.array { writer in
                        writer.double((segment.range.share * 1e6).rounded() / 1e6)
                        writer.integer(segment.replicas.first.flatMap { places[$0] } ?? -1)
                        // A part that moves has a third number: whose it will be.
                        if let next = segment.next?.first { writer.integer(places[next] ?? -1) }
                    }
                }
            }
            if let transition = RingTransition(ring) {
                writer.name("transition")
                writer.transition(transition, RingProgress(statistics))
            }
        }
    }

    fileprivate mutating func node(_ member: RingMember, _ answers: ClusterAnswers, _ label: String) {
        let ring = answers.cluster.ring
        let reports = answers.peers.filter { $0.key != member.id }.values
        // By how much the clock is ahead of the others', as they see it: the one in the middle.
        let ahead = reports.compactMap { report -> Int64? in
            let peer = report.peers.first { $0.node == member.id }
            return peer?.clockMs.map { Int64(clamping: $0) - Int64(clamping: report.clockMs) }
        }.sorted()
        object { writer in
            writer.member("id", member.id.description)
            writer.member("name", label)
            writer.member("address", member.address)
            writer.member("zone", member.zone)
            writer.member("state", answers.stateText(of: member.id))
            writer.member("owns", ((ring?.primaryShare(of: member.id) ?? 0) * 10_000).rounded() / 10_000)
            writer.member("version", answers.about[member.id]?.version)
            writer.member("clock_ahead_ms", ahead.isEmpty ? nil : ahead[ahead.count / 2])
            writer.name("stats")
            let found = answers.statistics.first { $0.member.id == member.id }?.statistics
            if case .success(let statistics)? = found {
                writer.statistics(statistics.items.filter { !$0.name.hasPrefix("request_duration") })
            } else {
                writer.null()
            }
        }
    }

    fileprivate mutating func topics(_ answers: ClusterAnswers, _ model: Availability, _ labels: NodeLabels) {
        guard let topics = try? answers.topics.get() else { return null() }
        array { writer in
            for topic in topics.sorted(by: { $0.name < $1.name }) {
                writer.object { writer in
                    writer.member("name", topic.name)
                    writer.member("records", topic.records)
                    writer.member("bytes", topic.bytes)
                    writer.name("partitions")
                    writer.array { writer in
                        for partition in topic.partitions {
                            let missing = model.missing(of: partition)
                            writer.object {
                                $0.member("index", partition.index)
                                $0.member("primary", partition.extent == nil ? nil : labels[partition.primary])
                                if model.state(of: partition, in: topic) == .unknown { $0.member("unknown", true) }
                                $0.member("replicas", partition.replicas.count)
                                $0.strings("missing", missing.map { labels[$0] })
                            }
                        }
                    }
                }
            }
        }
    }
}
