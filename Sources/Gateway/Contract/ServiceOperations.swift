import Diagnosis
import HTTPTypes

extension Operation.Group {
    static let service = Operation.Group(
        name: "Service", note: "Health checks, metrics and sessions.")
    static let cluster = Operation.Group(
        name: "Cluster", note: "The nodes, the ring and the cluster's events.")
}

extension Schema {
    /// Statistics by name.
    fileprivate static let statistics = map(number).named("Statistics")

    fileprivate static let role = words(["client", "operator", "admin", "limited"])
}

// Calls of ServiceRoutes and SessionRoutes.
extension Operation {
    static let health = Operation(
        "getHealth", .service, "Returns the health of the cluster.",
        answers: [
            .json(.health, "every key can be read and written"),
            .json(
                .health, "some keys cannot be read or written, or the gateway reaches no node",
                status: .serviceUnavailable),
        ])

    static let ready = Operation(
        "getReady", .service, "Returns whether this gateway can serve requests, for load balancers.",
        details:
            "A gateway is ready when it reaches a node, and the check makes no read. Use `/health` to find out whether the cluster has a quorum.",
        answers: [
            .json(.readiness, "the gateway is ready"),
            .json(.readiness, "the gateway is not ready, or is shutting down", status: .serviceUnavailable),
        ])

    static let metrics = Operation(
        "getMetrics", .service, "Returns the metrics of the gateway, the nodes and the applications.",
        answers: [.text("text/plain", "the Prometheus text format")])

    static let document = Operation(
        "getOpenAPI", .service, "Returns this reference as an OpenAPI 3.1 document.", answers: [.json(.map(.any))])

    static let statistics = Operation(
        "getStatistics", .service, "Returns the statistics of all nodes.",
        answers: [
            .json(
                .object([
                    .required(
                        "nodes",
                        .list(
                            .object([
                                .required("id", .text), .required("name", .text), .required("state", .text),
                                .required("stats", .statistics.orNull, "Null if the node did not respond."),
                                .optional("error", .text),
                            ]))),
                    .required("gateway", .object([.required("name", .text), .required("client", .statistics)])),
                ]))
        ])

    static let nodeStatistics = Operation(
        "getNodeStatistics", .service, "Returns the statistics of one node.",
        parameters: [.path("id", .text(1...255), "The node's id, name or address.")],
        answers: [
            .json(
                .object([.required("id", .text), .required("name", .text), .required("stats", .statistics)])),
            .problem(.notFound, "node_not_found", "the ring has no such node"),
        ])

    static let signIn = Operation(
        "signIn", .service, "Exchanges a username and password for a token, and also sets it as a cookie.",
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
            .problem(.unauthorized, "wrong_credentials", "the username or password is wrong"),
            .problem(.unauthorized, "no_users", "there are no users yet"),
            .problem(.tooManyRequests, "rate_limited", "too many attempts"),
        ])

    static let signOut = Operation(
        "signOut", .service, "Ends the session in the request's cookie or `Authorization` header, at every gateway.",
        answers: [.empty("the session has ended, and the cookie is cleared")])

    static let session = Operation(
        "getSession", .service, "Returns the user, role and grants of this request.",
        answers: [
            .json(
                .object([
                    .required("username", .text.orNull, "Null without a valid token."),
                    .required("role", .role.orNull),
                    .optional("grants", .list(.text), "Present if the role is `limited`."),
                    .optional("demo", .flag, "True if `stormo up` has made the first user, and printed its password."),
                ]))
        ])
}

extension Schema {
    fileprivate static let health = object([
        .required("status", .words(["ok", "degraded", "unavailable"])),
        .required("nodes", .object([.required("alive", .count), .required("total", .count)])),
        .required("epoch", .count, "Increases with every ring change."),
        .required("version", .text),
        .optional("problems", .map(.text), "The problems of applications by kind, such as `no_dispatcher`."),
    ]).named("Health")

    fileprivate static let readiness = object([.required("ready", .flag), .required("status", .text)])
}

// Calls of ClusterRoutes.
extension Operation {
    static let overview = Operation(
        "getCluster", .cluster, "Returns the current state of the cluster, with its problems and their fixes.",
        answers: [
            .json(
                .object([
                    .required("name", .text),
                    .required("severity", .text, "The severity of the worst problem."),
                    .required(
                        "problems",
                        .list(
                            .object([
                                .required("kind", .text), .required("severity", .text), .required("text", .text),
                                .required("fix", .text.orNull),
                            ]))),
                    .required("notes", .list(.text)),
                    .optional(
                        "failures_tolerated", .count.orNull,
                        "How many further nodes can fail while every key and topic stays available."),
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
                    .optional("queues", .list(.queue).orNull),
                    .optional("backup", backups.orNull, "Null if it could not be read."),
                    .required("others", .list(.text), "Living nodes that hold no keys."),
                ]))
        ])

    private static let backups = Schema.object([
        .required("age_sec", .number.orNull, "Since the last backup; null if there was none."),
        .required("copy_age_sec", .number.orNull, "Since the last off-site copy, or else since copies are expected."),
        .optional("copied", .flag, "Whether an off-site copy has ever succeeded."),
        .required("interval_sec", .number.orNull, "The longest time between two scheduled backups."),
    ])

    static let history = Operation(
        "getClusterHistory", .cluster, "Returns the request rates and latencies of the last hour.",
        answers: [
            .json(.object([.required("interval_ms", .count), .required("samples", .list(.map(.any)))]))
        ])

    static let events = Operation(
        "getClusterEvents", .cluster, "Returns the events that the nodes have reported, newest first.",
        parameters: [
            .query(
                "limit", .whole(ClusterRoutes.eventLimits),
                "The most events to return. Default: \(ClusterRoutes.eventsDefault).")
        ],
        answers: [
            .json(
                .object([
                    .required("omitted", .count, "Older events that a higher `limit` would return."),
                    .required(
                        "items",
                        .list(
                            .object([
                                .required("time", .moment), .required("nodes", .list(.text)),
                                .required("level", .text), .required("text", .text),
                            ]))),
                ]))
        ])
}
