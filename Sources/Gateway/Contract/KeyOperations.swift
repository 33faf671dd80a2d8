import HTTPTypes
import StormoClient
import Wire

extension Operation.Group {
    static let keys = Operation.Group(
        name: "Keys",
        note:
            "Replicated values by name, with conditions, times to live, locks and events. `/key` is another name of `/kv`."
    )
}

extension Schema {
    /// Opaque: equal or not.
    fileprivate static let version = text.described("Equal or not, and nothing else.")

    /// The members that a stored value has.
    fileprivate static let storedValue: [Member] = [
        .required("value", .any, "Any JSON."),
        .optional("value_base64", .base64, "The bytes, where they are no JSON."),
    ]

    /// The name of a key.
    fileprivate static let keyName = text(1...WireLimits.keyBytesMax)

    /// Seconds within a range that is given in milliseconds.
    fileprivate static func seconds(_ range: ClosedRange<UInt64>) -> Schema {
        number(Double(range.lowerBound) / 1_000...Double(range.upperBound) / 1_000)
    }

    fileprivate static let timeToLive = Member.optional(
        "ttl", seconds(WireLimits.ttlMsRange), "Seconds until it expires; for ever when it is not given.")

    fileprivate static let written = object([
        .required("key", .text), .required("version", version.orNull), .optional("expires_at", .moment),
    ]).named("WrittenKey")
}

extension Operation {
    private static let key = Parameter.path(
        "key", .keyName, "Any text of up to \(WireLimits.keyBytesMax) bytes; `/` and `:` may stand in it.")
    private static let invalidKey = Answer.problem(
        .unprocessableContent, "invalid_key", "the name is too long or reserved")
    private static let computedKey = Answer.problem(
        .conflict, "computed_key", "an application computes this key: it cannot be written")
    private static let preconditionFailed = Answer.problem(
        .preconditionFailed, "precondition_failed", "another version is there, which the problem names")

    /// The same call under the other prefix of keys.
    var alias: Operation {
        var operation = self
        operation.id += "Alias"
        operation.isAlias = true
        operation.details = "`/key` and `/kv` are two names of one thing."
        return operation
    }

    static let readKey = Operation(
        "readKey", .keys, "Reads a key.",
        parameters: [
            key,
            .query(
                "consistency", .words(["one", "quorum"]),
                "`one` asks one replica, which may be behind; `quorum`, which is the default, sees every write that was acknowledged."
            ),
            .query("replica", .text(1...255), "Reads the copy of one node, for tests and operators."),
            .ifChanged,
        ],
        answers: [
            .json(
                .object(
                    [.required("key", .text)] + Schema.storedValue + [
                        .required("version", .version), .optional("expires_at", .moment),
                        .optional("stale_possible", .flag, "With `consistency=one`."),
                        .optional("replica", .text), .optional("deleted", .flag),
                    ]
                ).named("Key"), headers: ["ETag"]),
            .empty("the reader has this version", status: .notModified, headers: ["ETag"]),
            .problem(.notFound, "key_not_found", "there is no such key"),
            .problem(.notFound, "node_not_found", "the ring has no such node"), invalidKey,
        ])

    static let writeKey = Operation(
        "writeKey", .keys, "Sets a key.",
        details:
            "The answer comes when a majority has it on disk. What a read gives can be written again as it is; its `version` is no condition, which is what `If-Match` is for.",
        parameters: [
            key,
            .query(
                "consistency", .words(["any", "one", "quorum", "all", "serial"]),
                "How many replicas must have it on disk; `quorum` when it is not given. Conditions need `quorum` or `serial`."
            ),
            .ifMatch, .ifNoneMatch,
        ],
        body: .either([
            .closed([.required("value", .any, "Any JSON."), Schema.timeToLive]).named("NewValue"),
            .closed([.required("value_base64", .base64, "Bytes that are no JSON."), Schema.timeToLive]).named(
                "NewBytes"),
        ]).example(#"{"value":{"colour":"green"},"ttl":3600}"#), idempotencyKey: .resumes,
        answers: [.json(.written, headers: ["ETag"]), preconditionFailed, computedKey, invalidKey]
    ).carryingValues(1)

    static let deleteKey = Operation(
        "deleteKey", .keys, "Deletes a key.", parameters: [key, .ifMatch], idempotencyKey: .resumes,
        answers: [.empty("it is gone, or was not there"), preconditionFailed, computedKey, invalidKey])

    static let compareAndSetKey = Operation(
        "compareAndSetKey", .keys, "Sets a key when it has an expected value or version.",
        details:
            "Values are compared as JSON: numbers by their exact value, objects without regard to the order of members.",
        body: .either([
            .closed([
                .required("key", .keyName), .required("old", .any, "The present value; null for none."),
                .required("new", .any), Schema.timeToLive,
            ]),
            .closed([
                .required("key", .keyName), .required("version", .text(1...255), "The present version."),
                .required("new", .any), Schema.timeToLive,
            ]),
        ]).example(#"{"key":"counter","old":null,"new":1}"#), idempotencyKey: .resumes,
        answers: [
            .json(
                .object([
                    .required("ok", .flag), .required("version", .version.orNull), .optional("expires_at", .moment),
                ]), headers: ["ETag"]),
            .problem(
                .conflict, "comparison_failed",
                "the value is another one: the problem has it as `current`, with its `version`"),
            computedKey, invalidKey,
        ]
    ).carryingValues(2)

    static func listKeys(_ limits: GatewayLimits) -> Operation {
        Operation(
            "listKeys", .keys, "Lists keys in their order.",
            parameters: [
                .query("prefix", .text(0...WireLimits.keyBytesMax), "What their names begin with."), .limit(limits),
                .cursor,
                .query("keys_only", .flag, "Leaves the values out."),
            ],
            answers: [
                .json(
                    .page(
                        of: .object([
                            .required("key", .text), .optional("value", .any), .optional("value_base64", .base64),
                            .required("version", .version), .optional("expires_at", .moment),
                        ])))
            ])
    }

    static let watchKeys = Operation(
        "watchKeys", .keys, "Sends the latest state of keys, and every change of it.",
        details:
            "A key never goes back to an earlier version; versions in between may be skipped. A key that expires is deleted under the version that it had. `reset` says that the position is lost: the state comes again. Events are states, which several writes may have made: they have no `traceparent`.",
        parameters: [.query("prefix", .text(0...WireLimits.keyBytesMax), "What their names begin with.")]
            + Parameter.lastEventID,
        answers: [
            .events([
                (
                    "put",
                    .object([.required("key", .text), .required("value", .any), .required("version", .version)]).named(
                        "KeyEvent")
                ),
                ("delete", .object([.required("key", .text), .required("version", .version)]).named("KeyDeletion")),
                ("reset", .map(.any)),
            ])
        ])
}

// Calls of LockRoutes.
extension Operation {
    private static let lockName = Schema.Member.required("name", .text(1...LockRoutes.nameBytesMax))
    private static let leaseTime: [Schema.Member] = [
        .optional(
            "ttl_sec", .seconds(WireLimits.leaseMsRange), "Seconds until it ends by itself; 30 when it is not given."),
        .optional("ttl", .seconds(WireLimits.leaseMsRange), "The same, by the name that keys have for it."),
    ]
    private static let fencingToken = Schema.Member.required(
        "token", .text(32...32, pattern: "^[0-9a-f]{32}$"), "What `POST /lock/acquire` gave.")
    private static let held = Answer.json(
        .object([
            .required("ok", .flag),
            .required(
                "token", .text,
                "Fences what the holder writes elsewhere: tokens have a fixed width and sort in the order of acquisition."
            ),
            .optional("expires_at", .moment),
        ]).named("Lock"))
    private static let lost = Answer.problem(.conflict, "lock_lost", "the lock is no longer held under this token")

    static let acquireLock = Operation(
        "acquireLock", .keys, "Takes a lock that is free.",
        details:
            "The answer to a repeated `Idempotency-Key` is what was said first: whether the lock is still held is known by renewing it.",
        body: .closed(
            [lockName, .required("owner", .text(1...WireLimits.nameBytesMax), "Who takes it, for those who wait.")]
                + leaseTime
        ).example(#"{"name":"report","owner":"worker-1","ttl_sec":30}"#), idempotencyKey: .resumes,
        answers: [
            held,
            .problem(.conflict, "lock_held", "somebody holds it, or this owner already: the problem says until when"),
        ])

    static let renewLock = Operation(
        "renewLock", .keys, "Extends a lock.", body: .closed([lockName, fencingToken] + leaseTime),
        idempotencyKey: .isRepeatable,
        answers: [held, lost])

    static let releaseLock = Operation(
        "releaseLock", .keys, "Gives a lock back.", body: .object([lockName, fencingToken]),
        idempotencyKey: .isRepeatable, answers: [held, lost])
}
