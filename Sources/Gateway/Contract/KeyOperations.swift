import HTTPTypes
import StormoClient
import Wire

extension Operation.Group {
    static let keys = Operation.Group(
        name: "Keys",
        note:
            "Replicated values with conditional writes, expiry, locks and watches. `/key` is an alias of `/kv`."
    )
}

extension Schema {
    /// Opaque: equal or not.
    fileprivate static let version = text.described("An opaque version; compare it for equality only.")

    /// The members that a stored value has.
    fileprivate static let storedValue: [Member] = [
        .required("value", .any, "Any JSON."),
        .optional("value_base64", .base64, "The value's bytes, if they are not JSON."),
    ]

    /// The name of a key.
    fileprivate static let keyName = text(1...WireLimits.keyBytesMax)

    /// Seconds within a range that is given in milliseconds.
    fileprivate static func seconds(_ range: ClosedRange<UInt64>) -> Schema {
        number(Double(range.lowerBound) / 1_000...Double(range.upperBound) / 1_000)
    }

    fileprivate static let timeToLive = Member.optional(
        "ttl", seconds(WireLimits.ttlMsRange), "Seconds until the key expires. Default: it never expires.")

    fileprivate static let written = object([
        .required("key", .text), .required("version", version.orNull), .optional("expires_at", .moment),
    ]).named("WrittenKey")
}

extension Operation {
    private static let key = Parameter.path(
        "key", .keyName, "UTF-8 of up to \(WireLimits.keyBytesMax) bytes; may contain `/` and `:`.")
    private static let invalidKey = Answer.problem(
        .unprocessableContent, "invalid_key", "the key is too long or reserved")
    private static let computedKey = Answer.problem(
        .conflict, "computed_key", "the key is read-only because an application computes it")
    private static let preconditionFailed = Answer.problem(
        .preconditionFailed, "precondition_failed", "the key has another version, which the error includes")

    /// The same call under the other prefix of keys.
    var alias: Operation {
        var operation = self
        operation.id += "Alias"
        operation.isAlias = true
        operation.details = "`/key` is an alias of `/kv`."
        return operation
    }

    static let readKey = Operation(
        "readKey", .keys, "Reads a key.",
        parameters: [
            key,
            .query(
                "consistency", .words(["one", "quorum"]),
                "`quorum` (the default) sees every acknowledged write. `one` reads a single replica, which may be stale."
            ),
            .query("replica", .text(1...255), "Reads this node's own copy, for debugging."),
            .ifChanged,
        ],
        answers: [
            .json(
                .object(
                    [.required("key", .text)] + Schema.storedValue + [
                        .required("version", .version), .optional("expires_at", .moment),
                        .optional("stale_possible", .flag, "Set with `consistency=one`."),
                        .optional("replica", .text), .optional("deleted", .flag),
                    ]
                ).named("Key"), headers: ["ETag"]),
            .empty("the version is unchanged", status: .notModified, headers: ["ETag"]),
            .problem(.notFound, "key_not_found", "the key does not exist"),
            .problem(.notFound, "node_not_found", "the ring has no such node"), invalidKey,
        ])

    static let writeKey = Operation(
        "writeKey", .keys, "Writes a key.",
        details:
            "By default the response is sent once a majority of the replicas has the value on disk. The body of a read is accepted as it is, but its `version` is ignored: use `If-Match` for a conditional write.",
        parameters: [
            key,
            .query(
                "consistency", .words(["any", "one", "quorum", "all", "serial"]),
                "How many replicas must store the write. Default: `quorum`. A conditional write needs `quorum` or `serial`."
            ),
            .ifMatch, .ifNoneMatch,
        ],
        body: .either([
            .closed([.required("value", .any, "Any JSON."), Schema.timeToLive]).named("NewValue"),
            .closed([.required("value_base64", .base64, "A value that is not JSON."), Schema.timeToLive]).named(
                "NewBytes"),
        ]).example(#"{"value":{"colour":"green"},"ttl":3600}"#), idempotencyKey: .resumes,
        answers: [.json(.written, headers: ["ETag"]), preconditionFailed, computedKey, invalidKey]
    ).carryingValues(1)

    static let deleteKey = Operation(
        "deleteKey", .keys, "Deletes a key.", parameters: [key, .ifMatch], idempotencyKey: .resumes,
        answers: [.empty("the key was deleted or did not exist"), preconditionFailed, computedKey, invalidKey])

    static let compareAndSetKey = Operation(
        "compareAndSetKey", .keys, "Writes a key if it has the expected value or version.",
        details:
            "Values are compared as JSON: numbers by exact value, objects regardless of field order.",
        body: .either([
            .closed([
                .required("key", .keyName),
                .required("old", .any, "The expected value; null if the key must not exist."),
                .required("new", .any), Schema.timeToLive,
            ]),
            .closed([
                .required("key", .keyName), .required("version", .text(1...255), "The expected version."),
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
                "the key has another value; the error includes `current` and `version`"),
            computedKey, invalidKey,
        ]
    ).carryingValues(2)

    static func listKeys(_ limits: GatewayLimits) -> Operation {
        Operation(
            "listKeys", .keys, "Lists keys in sorted order.",
            parameters: [
                .query("prefix", .text(0...WireLimits.keyBytesMax), "Only keys with this prefix."), .limit(limits),
                .cursor,
                .query("keys_only", .flag, "Omits the values."),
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
        "watchKeys", .keys, "Streams the current state of keys, then their changes.",
        details:
            "A key never returns to an earlier version, but intermediate versions may be skipped. An expired key produces a `delete` with its last version. After `reset` the position is lost and the full state is sent again. An event may cover several writes, so it has no `traceparent`.",
        parameters: [.query("prefix", .text(0...WireLimits.keyBytesMax), "Only keys with this prefix.")]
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
            "ttl_sec", .seconds(WireLimits.leaseMsRange), "Seconds until the lock expires. Default: 30."),
        .optional("ttl", .seconds(WireLimits.leaseMsRange), "An alias of `ttl_sec`."),
    ]
    private static let fencingToken = Schema.Member.required(
        "token", .text(32...32, pattern: "^[0-9a-f]{32}$"), "The token from `POST /lock/acquire`.")
    private static let held = Answer.json(
        .object([
            .required("ok", .flag),
            .required(
                "token", .text,
                "The fencing token. Tokens have a fixed width and sort in the order of acquisition."
            ),
            .optional("expires_at", .moment),
        ]).named("Lock"))
    private static let lost = Answer.problem(.conflict, "lock_lost", "this token no longer holds the lock")

    static let acquireLock = Operation(
        "acquireLock", .keys, "Acquires a free lock.",
        details:
            "A retry with the same `Idempotency-Key` gets the first response. Renew the lock to check that you still hold it.",
        body: .closed(
            [
                lockName,
                .required(
                    "owner", .text(1...WireLimits.nameBytesMax), "The lock's owner, shown to clients that find it held."
                ),
            ]
                + leaseTime
        ).example(#"{"name":"report","owner":"worker-1","ttl_sec":30}"#), idempotencyKey: .resumes,
        answers: [
            held,
            .problem(.conflict, "lock_held", "the lock is held, possibly by the same owner; the error says until when"),
        ])

    static let renewLock = Operation(
        "renewLock", .keys, "Extends the lease of a lock.", body: .closed([lockName, fencingToken] + leaseTime),
        idempotencyKey: .isRepeatable,
        answers: [held, lost])

    static let releaseLock = Operation(
        "releaseLock", .keys, "Releases a lock.", body: .object([lockName, fencingToken]),
        idempotencyKey: .isRepeatable, answers: [held, lost])
}
