import Diagnosis
import HTTPTypes

extension Operation.Group {
    static let service = Operation.Group(
        name: "Service", note: "Whether the gateway and the cluster work, and who may use them.")
    static let cluster = Operation.Group(
        name: "Cluster", note: "The nodes, the ring between them, and what has happened.")
}

extension Schema {
    /// Statistics by name.
    fileprivate static let statistics = map(number).named("Statistics")

    fileprivate static let role = words(["client", "operator", "admin"])
}

// Calls of ServiceRoutes and SessionRoutes.
extension Operation {
    static let health = Operation(
        "getHealth", .service, "Says whether the cluster works.",
        answers: [
            .json(.health, "all ranges of keys have a quorum"),
            .json(.health, "some range has none", status: .serviceUnavailable),
        ])

    static let ready = Operation(
        "getReady", .service, "Says whether this gateway can serve, for load balancers.",
        details:
            "It can when it reaches the cluster. Whether that has enough nodes is the same for all gateways, and is said by `/health`.",
        answers: [
            .json(.readiness, "it can"),
            .json(.readiness, "it cannot, or is shutting down", status: .serviceUnavailable),
        ])

    static let metrics = Operation(
        "getMetrics", .service, "Metrics of the gateway, the nodes and the applications.",
        answers: [.text("text/plain", "in the format of Prometheus")])

    static let document = Operation(
        "getOpenAPI", .service, "This description as OpenAPI 3.1.", answers: [.json(.map(.any))])

    static let statistics = Operation(
        "getStatistics", .service, "What every node counts.",
        answers: [
            .json(
                .object([
                    .required(
                        "nodes",
                        .list(
                            .object([
                                .required("id", .text), .required("name", .text), .required("state", .text),
                                .required("stats", .statistics.orNull, "Null for a node that did not answer."),
                                .optional("error", .text),
                            ]))),
                    .required("gateway", .object([.required("name", .text), .required("client", .statistics)])),
                ]))
        ])

    static let nodeStatistics = Operation(
        "getNodeStatistics", .service, "What one node counts.",
        parameters: [.path("id", .text(1...255), "Its id, name or address.")],
        answers: [
            .json(
                .object([.required("id", .text), .required("name", .text), .required("stats", .statistics)])),
            .problem(.notFound, "node_not_found", "the ring has no such node"),
        ])

    static let signIn = Operation(
        "signIn", .service, "Gives a token for a name and a password; browsers get it as a cookie too.",
        body: .closed([
            .required("username", .text(1...255)),
            .required("password", .text(1...PasswordHash.passwordBytesMax)),
        ]).example(#"{"username":"ada","password":"correct horse"}"#),
        answers: [
            .json(
                .object([
                    .required("token", .text), .required("token_type", .words(["Bearer"])),
                    .required("expires_in", .count, "Seconds."), .required("role", .role),
                ]), headers: ["Set-Cookie"]),
            .problem(.unauthorized, "wrong_credentials", "name or password is wrong"),
            .problem(.unauthorized, "no_users", "there are no users yet"),
            .problem(.tooManyRequests, "rate_limited", "too many attempts"),
        ])

    static let signOut = Operation(
        "signOut", .service, "Ends the session of a browser.", answers: [.empty("the cookie is gone")])

    static let session = Operation(
        "getSession", .service, "Says who makes this call.",
        answers: [
            .json(
                .object([
                    .required("username", .text.orNull, "Null without a token that is valid."),
                    .required("role", .role.orNull),
                ]))
        ])
}

extension Schema {
    fileprivate static let health = object([
        .required("status", .words(["ok", "degraded", "unavailable"])),
        .required("nodes", .object([.required("alive", .count), .required("total", .count)])),
        .required("epoch", .count, "Raised with every change of the ring."),
        .required("version", .text),
    ]).named("Health")

    fileprivate static let readiness = object([.required("ready", .flag), .required("status", .text)])
}

// Calls of ClusterRoutes.
extension Operation {
    static let overview = Operation(
        "getCluster", .cluster, "Everything about the cluster at this moment, with what is wrong and how to repair it.",
        answers: [
            .json(
                .object([
                    .required("name", .text),
                    .required("severity", .text, "Of the worst problem."),
                    .required(
                        "problems",
                        .list(
                            .object([
                                .required("kind", .text), .required("severity", .text), .required("text", .text),
                                .required("fix", .text.orNull),
                            ]))),
                    .required("notes", .list(.text)),
                    .optional(
                        "failures_tolerated", .count.orNull, "Nodes that may be down while every key can be used."),
                    .required("ring", .map(.any).orNull),
                    .required("nodes", .list(.map(.any))),
                    .required(
                        "connections",
                        .list(
                            .object([
                                .required("from", .text), .required("to", .text), .required("known", .flag),
                                .required("round_trip_ms", .number.orNull), .required("problem", .text.orNull),
                            ]))),
                    .required("topics", .list(.map(.any)).orNull),
                    .required("groups", .list(.map(.any)).orNull),
                    .required("others", .list(.text), "Gateways and agents."),
                ]))
        ])

    static let history = Operation(
        "getClusterHistory", .cluster, "Rates and latencies of the last hour.",
        answers: [
            .json(.object([.required("interval_ms", .count), .required("samples", .list(.map(.any)))]))
        ])

    static let events = Operation(
        "getClusterEvents", .cluster, "What the nodes have reported, newest first.",
        answers: [
            .json(
                .object([
                    .required(
                        "items",
                        .list(
                            .object([
                                .required("time", .moment), .required("nodes", .list(.text)),
                                .required("level", .text), .required("text", .text),
                            ])))
                ]))
        ])
}
