import HTTPTypes
import Wire

extension Schema {
    private static let layout = object([
        .required("nodes", .list(.text)), .required("replication_factor", .count), .required("replicas", .count),
    ])

    fileprivate static let transition = object([
        .required("kind", .text), .required("from", layout), .required("to", layout),
        .optional(
            "progress",
            .object([
                .required("ranges_done", .count), .required("ranges_total", .count), .required("keys_copied", .count),
                .required("bytes_copied", .count), .optional("seconds_left", .count),
            ])),
    ]).named("Transition")

    fileprivate static let plan = object([
        .required("epoch", .count),
        .required(
            "transition",
            .object([
                .required("replicas", .count),
                .required(
                    "nodes",
                    .list(
                        .object([
                            .required("id", .text), .required("name", .text),
                            .required("holds", .number, "Share of all data, 0 to 1."), .required("will_hold", .number),
                            .required("receives", .number),
                        ]))),
                .required(
                    "without_quorum", .list(.map(.any)), "Key ranges that would have no quorum during the change."),
            ])),
    ]).named("RingPlan")

    fileprivate static let node = text(1...255).described("The node's `host:port`, name or id.").validated {
        RingRoutes.node($0.text).isEmpty ? "expected host:port, found \"\($0.text.prefix(64))\"" : nil
    }
}

// Calls of RingRoutes.
extension Operation {
    private static let dryRun = Schema.Member.optional("dry_run", .flag, "Returns the plan and changes nothing.")
    private static let busy = Answer.problem(.conflict, "ring_busy", "another ring change is in progress")
    private static let refused = Answer.problem(
        .unprocessableContent, "ring_refused", "the change is not safe; `detail` says why")

    private static func change(
        _ id: String, _ summary: String, _ members: [Schema.Member], isPlanned: Bool = true
    ) -> Operation {
        Operation(
            id, .cluster, summary, details: "`GET /sharding/info` shows the progress.",
            body: .closed(members + (isPlanned ? [dryRun] : [])),
            answers: [.json(.plan, "the change has started", status: .accepted), busy, refused]
                + (isPlanned ? [.json(.plan, "the plan of a `dry_run`")] : []))
    }

    static let ringInfo = Operation(
        "getRing", .cluster, "Returns the ring's nodes, their shares and any change in progress.",
        answers: [
            .json(
                .object([
                    .required(
                        "nodes",
                        .list(
                            .object([
                                .required("id", .text), .required("name", .text), .required("address", .text),
                                .required("state", .text), .required("zone", .text.orNull), .required("tokens", .count),
                                .required(
                                    "owns", .number,
                                    "Share of the keys for which the node is the first replica, 0 to 1."),
                            ]))),
                    .required("replication_factor", .count), .required("replicas", .count),
                    .required("virtual_nodes", .count), .required("epoch", .count),
                    .optional("transition", .transition),
                ]))
        ])

    static let locateKey = Operation(
        "locateKey", .cluster, "Returns the replicas of a key.",
        parameters: [.query("key", .text(1...WireLimits.keyBytesMax), isRequired: true)],
        answers: [
            .json(
                .object([
                    .required("key", .text), .required("token", .text),
                    .required(
                        "replicas",
                        .list(
                            .object([
                                .required("id", .text), .required("name", .text), .required("address", .text),
                                .required("state", .text),
                            ]))),
                ])), .problem(.unprocessableContent, "invalid_key", "the key is too long or reserved"),
        ])

    static let addNode = change("addNode", "Adds a node to the ring.", [.required("node", .node)])
    static let removeNode = change("removeNode", "Removes a node from the ring, or several whose names are separated by commas.", [.required("node", .node)])
    static let replaceNode = change(
        "replaceNode", "Replaces a node with another.", [.required("node", .node), .required("with", .node)])
    static let reconfigureRing = change(
        "reconfigureRing", "Changes the replication factor of keys.",
        [.required("replication_factor", .whole(1...WireLimits.ringMembersMax))])
    static let abortRingChange = change(
        "abortRingChange", "Aborts the ring change in progress.", [], isPlanned: false)
}
