import Diagnosis
import StormoClient
import Telemetry
import Wire

/// All statistics of a gateway, its client and the nodes, as Prometheus reads them.
enum GatewayExposition {
    /// The text of `/metrics`. A node that did not answer has `stormo_node_up` 0 and nothing else.
    static func text(
        metrics: GatewayMetrics, streams: [StreamFeed] = [], client: [NodeStatistics.Item], nodes: [NodeReport],
        problems: [Diagnosis.Problem]? = nil, groups: [GroupState]? = [], queues: [QueueInfo]? = [],
        workers: [String: Int]? = nil, backups: BackupStatus? = nil, tokenValidMs: UInt64? = nil,
        showsNames: Bool = true,
        applications: [@Sendable (inout PrometheusText) -> Void] = []
    ) -> String {
        var out = PrometheusText()
        let snapshot = metrics.snapshot
        requests(snapshot.requests, &out)
        out.begin("stormo_gateway_requests_in_flight", .gauge, "Requests being answered.")
        out.sample("stormo_gateway_requests_in_flight", [], snapshot.inFlight)
        out.begin("stormo_gateway_requests_waiting", .gauge, "Requests in flight that wait, as for a queue's messages.")
        out.sample("stormo_gateway_requests_waiting", [], metrics.waiting)
        out.begin("stormo_gateway_stream_clients", .gauge, "Open event streams.")
        for stream in streams {
            out.sample("stormo_gateway_stream_clients", [("stream", stream.name)], stream.clientCount)
        }
        for (counter, value) in snapshot.counters {
            let name = "stormo_gateway_\(counter.rawValue)"
            out.begin(name, .counter, counter.help)
            out.sample(name, [], value)
        }
        ClientMetrics.metrics.write([([], client)], to: &out)
        for write in applications { write(&out) }
        if let problems { write(problems, &out) }
        let readers = ReaderMetrics(showsNames: showsNames)
        readers.write(groups ?? [], to: &out)
        readers.write(queues ?? [], workers: workers, to: &out)
        writeCompleteness(groups, queues, &out)
        write(backups ?? BackupStatus(), &out)
        // Without a name, because this route needs no token.
        out.begin("stormo_token_valid_seconds", .gauge, "Time until the next token expires.")
        if let tokenValidMs { out.sample("stormo_token_valid_seconds", [], Double(tokenValidMs) / 1_000) }
        nodeStatistics(distinct(nodes), &out)
        return out.text
    }

    /// What `stormo doctor` would say, as numbers: alerts need no rules of their own for it.
    private static func write(_ problems: [Diagnosis.Problem], _ out: inout PrometheusText) {
        let name = "stormo_cluster_problems"
        out.begin(name, .gauge, "Problems of the cluster that need action, by kind, as stormo doctor finds them.")
        for kind in Diagnosis.Problem.Kind.allCases where kind != .applicationStopped {
            // Other gateways may well serve all data, so one that is cut off must not raise the alert about it.
            let severity = kind == .gatewayCutOff ? .degraded : kind.severity
            out.sample(
                name, [("kind", kind.rawValue), ("severity", severity.rawValue)],
                problems.count { $0.kind == kind })
        }
    }

    /// An unknown number has no sample, so no alert on it can fire. This gauge shows that some are missing.
    private static func writeCompleteness(_ groups: [GroupState]?, _ queues: [QueueInfo]?, _ out: inout PrometheusText)
    {
        let name = "stormo_listing_complete"
        out.begin(name, .gauge, "1 if this scrape has all numbers of all groups or queues, 0 if some are unknown.")
        let hasGroups = groups?.allSatisfy { $0.unknownPartitions == 0 }
        let hasQueues = queues?.allSatisfy { $0.partitions.allSatisfy { $0.ready == 0 || $0.oldestReadyAgeMs != nil } }
        out.sample(name, [("list", "groups")], hasGroups == true ? 1 : 0)
        out.sample(name, [("list", "queues")], hasQueues == true ? 1 : 0)
    }

    private static func write(_ backups: BackupStatus, _ out: inout PrometheusText) {
        // The alerts compare ages with the interval, and an empty cluster misses no backup.
        let intervalMs = backups.isIdle ? nil : backups.intervalMs
        let times: [(name: String, help: String, ms: UInt64?)] = [
            ("stormo_backup_age_seconds", "Time since the last backup was saved.", backups.ageMs),
            ("stormo_backup_copy_age_seconds", "Time since the last off-site copy succeeded.", backups.copyAgeMs),
            ("stormo_backup_interval_seconds", "The longest time between two scheduled backups.", intervalMs),
        ]
        for time in times {
            out.begin(time.name, .gauge, time.help)
            if let ms = time.ms { out.sample(time.name, [], Double(ms) / 1_000) }
        }
    }

    private static func requests(
        _ requests: [(GatewayMetrics.Series, GatewayMetrics.Requests)], _ out: inout PrometheusText
    ) {
        let name = "stormo_gateway_request_duration_seconds"
        out.begin(name, .histogram, "Time to the head of the answer.")
        for (series, statistics) in requests {
            let labels = [("method", series.method), ("path", series.path), ("status", String(series.status))]
            var sum: UInt64 = 0
            for (index, count) in statistics.buckets.enumerated() {
                sum += count
                let bound =
                    index < GatewayMetrics.bucketBoundsMs.count
                    ? "\(GatewayMetrics.bucketBoundsMs[index] / 1_000)" : "+Inf"
                out.sample("\(name)_bucket", labels + [("le", bound)], sum)
            }
            out.sample("\(name)_sum", labels, statistics.sumMs / 1_000)
            out.sample("\(name)_count", labels, statistics.count)
        }
    }

    /// While a node takes the place of another of its name, both are in the ring; samples of equal labels would make the
    /// whole text invalid.
    private static func distinct(_ nodes: [NodeReport]) -> [(name: String, statistics: NodeStatistics?)] {
        let count = Dictionary(grouping: nodes, by: \.member.name).mapValues(\.count)
        return nodes.map { node in
            let name = node.member.name
            return (count[name, default: 1] > 1 ? "\(name)/\(node.member.id)" : name, try? node.statistics.get())
        }
    }

    private static func nodeStatistics(
        _ nodes: [(name: String, statistics: NodeStatistics?)], _ out: inout PrometheusText
    ) {
        out.begin("stormo_node_up", .gauge, "1 if the node returned its statistics.")
        for node in nodes { out.sample("stormo_node_up", [("node", node.name)], node.statistics == nil ? 0 : 1) }
        NodeMetrics.metrics.write(
            nodes.compactMap { node in node.statistics.map { ([("node", node.name)], $0.items) } }, to: &out)
    }
}
