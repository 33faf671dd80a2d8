import Diagnosis
import HTTPTypes
import JSON
import StormoClient
import Wire
import WireTransport

/// The table *Service* of the HTTP contract, but for signing in and the pages.
struct ServiceRoutes {
    let services: GatewayServices

    var routes: [Route] {
        [
            Route(.get, "/health", .open, Operation.health.quick, health),
            Route(.get, "/ready", .open, Operation.ready.quick, ready),
            Route(.get, "/metrics", .open, .metrics, metrics),
            Route(.get, "/openapi.json", .open, .document) { _ in .json(services.document) },
            Route(.get, "/stats", .client, .statistics, touches: .everything, statistics),
            Route(.get, "/nodes/{id}/stats", .client, .nodeStatistics, touches: .everything, nodeStatistics),
        ]
    }

    private func health(_ call: Call) async -> Response {
        var health = (try? await services.health.value()) ?? ClusterHealth(nil)
        let problems = services.extensions.flatMap(\.problems).compactMap { $0() }
        if health.status == .ok, problems.contains(where: \.isDegrading) { health.status = .degraded }
        return Response.object(status: health.status == .unavailable ? .serviceUnavailable : .ok) {
            $0.member("status", health.status.rawValue)
            $0.name("nodes")
            $0.object {
                $0.member("alive", health.alive)
                $0.member("total", health.total)
            }
            $0.member("epoch", health.epoch)
            $0.member("version", services.configuration.version)
            guard !problems.isEmpty else { return }
            $0.name("problems")
            $0.object { for problem in problems { $0.member(problem.kind, problem.text) } }
        }
    }

    private func ready(_ call: Call) async -> Response {
        let isReady: Bool
        let reason: String
        if services.isDraining {
            (isReady, reason) = (false, "draining")
        } else {
            isReady = services.client.reachesCluster
            reason = isReady ? "ready" : "cluster unreachable"
        }
        return Response.object(
            status: isReady ? .ok : .serviceUnavailable, headers: isReady ? [:] : [.retryAfter: "1"]
        ) {
            $0.member("ready", isReady)
            $0.member("status", reason)
        }
    }

    // MARK: Statistics

    private func statistics(_ call: Call) async throws -> Response {
        let cluster = try RingRoutes.cluster(services.client.cluster)
        let nodes = await services.client.statisticsOfNodes()
        return Response.object(capacity: 4_096) {
            $0.name("nodes")
            $0.array {
                for node in nodes {
                    $0.object {
                        $0.member("id", node.member.id.description)
                        $0.member("name", node.member.name)
                        $0.member("state", cluster.stateText(of: node.member.id))
                        switch node.statistics {
                        case .success(let statistics):
                            $0.name("stats")
                            $0.statistics(statistics.items)
                        case .failure(let error):
                            $0.name("stats")
                            $0.null()
                            $0.member("error", error.description)
                        }
                    }
                }
            }
            $0.name("gateway")
            $0.object {
                $0.member("name", services.configuration.name)
                $0.name("client")
                $0.statistics(services.client.statistics)
            }
        }
    }

    private func nodeStatistics(_ call: Call) async throws -> Response {
        let member = try RingRoutes.member(call.parameter("id"), in: services.client.cluster)
        let statistics = try await services.client.statistics(of: member.id)
        return Response.object(capacity: 2_048) {
            $0.member("id", member.id.description)
            $0.member("name", member.name)
            $0.name("stats")
            $0.statistics(statistics.items)
        }
    }

    private func metrics(_ call: Call) async -> Response {
        let client = services.client
        let known = SideTask { try? await services.accounts.all() }
        let counted = SideTask { try? await client.workerCounts() }
        let showsNames = SideTask { await call.mayGet("/stats") }
        let answers = try? await services.clusterView.value()
        let workers = await counted.value
        let tokenMs = await known.value?.accounts.remainingLifetimes(nowMs: client.timeOfDayMs).first?.ms
        let credentials = [client.configuration.credentials] + [services.configuration.https].compactMap(\.self)
        let text = GatewayExposition.text(
            metrics: services.metrics, streams: services.streams,
            client: client.statistics + Credentials.statistics(of: credentials) + ProcessStatistics.items,
            nodes: answers?.statistics ?? [],
            problems: answers.map { ClusterDiagnosis($0).problems } ?? [.gatewayCutOff], groups: answers?.groups,
            queues: answers?.queues, workers: workers, backups: answers?.backups, tokenValidMs: tokenMs,
            showsNames: await showsNames.value,
            applications: services.extensions.compactMap(\.metrics))
        return .text(text, type: "text/plain; version=0.0.4; charset=utf-8")
    }
}

extension JSONWriter {
    /// Statistics as an object of numbers by name.
    mutating func statistics(_ items: [NodeStatistics.Item]) {
        object { for item in items { $0.member(item.name, item.value) } }
    }
}
