import HTTPTypes
import JSON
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
    static let version = text.described("An opaque version; compare it for equality only.")

    /// The members that a stored value has.
    fileprivate static let storedValue: [Member] = [
        .required("value", .any, "Any JSON."),
        .optional("value_base64", .base64, "The value's bytes, if they are not JSON."),
    ]

    /// The name of a key.
    static let keyName = text(1...WireLimits.keyBytesMax)

    static let timeToLive = Member.optional(
        "ttl", seconds(msRange: WireLimits.ttlMsRange), "Seconds until the key expires. Default: it never expires.")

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
            .ifChanged, .ifMatch,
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
            .empty("the version is unchanged", status: .notModified, headers: ["ETag"]), .otherVersion,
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
            .ifMatch, .ifNoneMatch, .retry,
        ],
        body: .either([
            .closed([.required("value", .any, "Any JSON."), Schema.timeToLive]).named("NewValue"),
            .closed([.required("value_base64", .base64, "A value that is not JSON."), Schema.timeToLive]).named(
                "NewBytes"),
        ]).example(#"{"value":{"colour":"green"},"ttl":3600}"#), idempotencyKey: .isRepeatable,
        answers: [.json(.written, headers: ["ETag"]), preconditionFailed, computedKey, invalidKey]
    ).carryingValues(1)

    static let deleteKey = Operation(
        "deleteKey", .keys, "Deletes a key.", parameters: [key, .ifMatch, .retry], idempotencyKey: .isRepeatable,
        answers: [.empty("the key was deleted or did not exist"), preconditionFailed, computedKey, invalidKey])

    static let compareAndSetKey = Operation(
        "compareAndSetKey", .keys, "Writes a key if it has the expected value or version.",
        details:
            "Values are compared as JSON: numbers by exact value, objects regardless of field order.",
        parameters: [.firstAttempt, .retry, .recall],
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
        ]).example(#"{"key":"counter","old":null,"new":1}"#), idempotencyKey: .isRepeatable,
        answers: [
            .json(
                .object([
                    .required("ok", .flag), .required("version", .version.orNull), .optional("expires_at", .moment),
                ]), headers: ["ETag"]),
            .problem(
                .conflict, "comparison_failed",
                "the key has another value; the error includes `current` and `version`"),
            computedKey, invalidKey, .resultNotRemembered,
        ]
    ).carryingValues(2).takingNamedIDsOnly

    static func listKeys(_ limits: GatewayLimits) -> Operation {
        Operation(
            "listKeys", .keys, "Lists keys in sorted order.",
            details:
                "A page may have fewer items than `limit`: it ends soon after \(KeyRoutes.pageBytesMax >> 20) MiB of values. Only the last page has no `next_cursor`.",
            parameters: [
                .query("prefix", .text(0...WireLimits.keyBytesMax), "Only keys with this prefix."), .limit(limits),
                .cursor,
                .query("keys_only", .flag, "Omits the values."),
                .query(
                    "delimiters", .text(matching: "^[!-~]{1,\(KeyPage.delimitersMax)}$"),
                    "Characters such as `/`. A key that has one after the prefix is left out, and `folders` has its beginning up to that character."
                ),
            ],
            answers: [
                .json(
                    .page(
                        of: .object([
                            .required("key", .text), .optional("value", .any), .optional("value_base64", .base64),
                            .required("version", .version), .optional("expires_at", .moment),
                        ]),
                        [.optional("folders", .list(.text), "With `delimiters`. They count towards `limit`.")]))
            ])
    }

    static let watchKeys = Operation(
        "watchKeys", .keys, "Streams the current state of keys, then their changes.",
        details:
            "A key never returns to an earlier version, but intermediate versions may be skipped. An expired key produces a `delete` with its last version. After `reset` the position is lost and the full state is sent again. An event may cover several writes, so it has no `traceparent`.",
        parameters: [.query("prefix", .text(0...WireLimits.keyBytesMax), "Only keys with this prefix.")]
            + [
                .query("key", .text(1...WireLimits.keyBytesMax), "Only this key. It cannot be combined with `prefix`."),
                .query(
                    "synced", .flag,
                    "Adds the event `synced`: once after the initial state, even an empty one, and again after the state that follows each `reset`."
                ),
            ] + Parameter.lastEventID,
        answers: [
            .events([
                (
                    "put",
                    .object([.required("key", .text), .required("value", .any), .required("version", .version)]).named(
                        "KeyEvent")
                ),
                ("delete", .object([.required("key", .text), .required("version", .version)]).named("KeyDeletion")),
                ("reset", .map(.any)), ("synced", .map(.any)),
            ])
        ])
}

// Calls of KeyUpdateRoutes and KeyBatchRoutes.
extension Operation {
    private static let lifetime = Schema.seconds(msRange: WireLimits.ttlMsRange)
    /// The number's exact value counts, so beyond 2^53 it must be written in plain digits.
    private static let amount = Schema.whole(.min ... .max).validated {
        if case .number(let number) = $0.json, let whole = number.integer,
            $0.json == .number(JSONNumber(checked: String(whole)))
        {
            return nil
        }
        return "expected a signed 64-bit integer"
    }
    private static let batchSize = 1...KeyBatchRoutes.keysMax
    private static let expectedVersion = Schema.Member.optional(
        "if_version", .text(1...255), "Only if the key has this version.")

    private static func results(_ members: [Schema.Member]) -> Answer {
        let result = Schema.object(
            [
                .required("key", .text),
                .required("status", .whole(200...599), "The status that a request for this key alone would have."),
                .optional("code", .text, "For a failure, as in an error."), .optional("detail", .text),
                .optional("version", .version.orNull), .optional("expires_at", .moment),
            ] + members)
        return .json(.object([.required("results", .list(result), "One for each entry, in order.")]))
    }

    static let incrementKey = Operation(
        "incrementKey", .keys, "Adds to the integer in a key, atomically.",
        details:
            "Values are signed 64-bit integers, and a key that does not exist counts as 0. An existing key keeps its expiry to within about a second. A retry with the same `Idempotency-Key` is never applied twice: it gets the first response, or 504 if that is not known.",
        body: .closed([
            .required("key", .keyName),
            .optional("by", amount, "The amount. Default: 1."),
            .optional("ttl", lifetime, "Seconds until the key expires, if this request creates it."),
        ]).example(#"{"key":"visits","by":1}"#),
        answers: [
            .json(
                .object([
                    .required("key", .text), .required("value", .number, "The integer after this increment."),
                    .required("version", .version.orNull, "Null if a later increment was part of the same write."),
                    .optional("expires_at", .moment),
                ]).named("Counter")),
            .problem(.conflict, "not_an_integer", "the value is not a signed 64-bit integer"),
            .problem(.conflict, "overflow", "the sum does not fit into a signed 64-bit integer"), computedKey,
            invalidKey,
        ])

    static let touchKey = Operation(
        "touchKey", .keys, "Sets the time to live of a key.", details: "The value stays and gets a new version.",
        parameters: [.firstAttempt, .retry],
        body: .closed([
            .required("key", .keyName),
            .required("ttl", lifetime.orNull, "Seconds until the key expires; null for never."),
        ]).example(#"{"key":"session/ada","ttl":1800}"#), idempotencyKey: .isRepeatable,
        answers: [
            .json(.written, headers: ["ETag"]), .problem(.notFound, "key_not_found", "the key does not exist"),
            computedKey, invalidKey,
        ])

    static let deleteKeys = Operation(
        "deleteKeys", .keys, "Deletes keys that begin with a prefix.",
        details:
            "Repeat it with `cursor` until `next_cursor` is null. It is not atomic: a key that is written meanwhile may remain, and after a 504 some keys may be gone.",
        parameters: [
            .query("prefix", .keyName, "It must not be empty.", isRequired: true),
            .query("limit", .whole(batchSize), "The most keys to delete. Default: \(batchSize.upperBound)."), .cursor,
        ], idempotencyKey: .setsState,
        answers: [
            .json(
                .object([
                    .required("deleted", .count),
                    .required("next_cursor", .text.orNull, "Null when no keys are left."),
                ]).named("DeletedKeys"))
        ])

    static let readKeys = Operation(
        "readKeys", .keys, "Reads many keys, each with its own outcome.",
        details:
            "Each is a quorum read; together they are not a snapshot. Once the response has \(KeyBatchRoutes.responseBytesMax >> 20) MiB, further keys get status 413 and the code `response_too_large`: ask for them again.",
        parameters: [
            .header(
                "Stormo-Key-Wait-Ms", .whole(KeyBatchRoutes.keyWaitMsRange),
                "After this time, and once half of the keys are read, the others get status 503 and the code `slow_key`."
            )
        ],
        body: .closed([
            .required("keys", .list(.keyName, batchSize)),
            .optional(
                "versions", .list(.text.orNull, batchSize),
                "The known version of each key, or null for an absent one. Needs `wait_ms`."),
            .optional(
                "wait_ms", .whole(0...KeyWaits.waitMsMax),
                "How long to wait until a key differs from `versions`. The response has all keys either way."),
        ]).example(#"{"keys":["a","b"]}"#),
        idempotencyKey: .ignored,
        answers: [results([.optional("value", .any), .optional("value_base64", .base64)])])

    static let writeKeys = Operation(
        "writeKeys", .keys, "Writes and deletes many keys, each with its own outcome.",
        details:
            "Unlike `POST /txn`, it is not atomic. A key may appear once. If any entry is invalid, nothing is written.",
        parameters: [.firstAttempt, .recall],
        body: .closed([
            .required(
                "writes",
                .list(
                    .either(
                        [
                            Schema.Member.required("value", .any, "Any JSON."),
                            .required("value_base64", .base64, "A value that is not JSON."),
                        ].map { value in
                            .closed([
                                .required("key", .keyName), value, Schema.timeToLive, expectedVersion,
                                .optional("if_absent", .flag, "Only if the key does not exist."),
                            ])
                        } + [
                            .closed([.required("key", .keyName), .required("delete", .flag, "True."), expectedVersion])
                        ]
                    ), batchSize))
        ]).example(#"{"writes":[{"key":"a","value":1,"ttl":60},{"key":"b","delete":true}]}"#),
        answers: [results([]), computedKey, .resultNotRemembered])
}

// Calls of LockRoutes.
extension Operation {
    private static let lockName = Schema.Member.required("name", .text(1...StormoClient.lockNameBytesMax))
    private static let lockInQuery = Parameter.query(
        "name", .text(1...StormoClient.lockNameBytesMax), "The lock's name.", isRequired: true)

    private static func leaseTime(default text: String) -> [Schema.Member] {
        let lease = Schema.seconds(msRange: WireLimits.leaseMsRange)
        var seconds = Schema.Member.optional("ttl_sec", lease, "Seconds until the lock expires. Default: \(text).")
        seconds.overriddenBy = "ttl"
        return [seconds, .optional("ttl", lease, "An alias of `ttl_sec`.")]
    }

    static let fencingToken = Schema.Member.required(
        "token",
        .text(32...32, pattern: "^[0-9a-f]{32}$").validated {
            Ballot($0.text) == nil ? "expected the token of /lock/acquire" : nil
        }, "The token from `POST /lock/acquire`.")
    private static let held = Answer.json(
        .object([
            .required("ok", .flag),
            .required(
                "token", .text,
                "The fencing token. Tokens have a fixed width and sort in the order of acquisition."
            ),
            .optional("expires_at", .moment), .optional("ttl_sec", .number, "The length of the lease."),
            .optional("waited_ms", .count, "The lease began at least this long after the request was first sent."),
        ]).named("Lock"))
    private static let lost = Answer.problem(.conflict, "lock_lost", "this token no longer holds the lock")

    static let acquireLock = Operation(
        "acquireLock", .keys, "Acquires a lock, optionally waiting for it.",
        details:
            "The waiters at one gateway are served in order of arrival, and one that disconnects loses its place. A retry with the same `Idempotency-Key` gets the first response. Renew the lock to check that you still hold it.",
        parameters: [.firstAttempt, .retry],
        body: .closed(
            [
                lockName,
                .required(
                    "owner", .text(1...WireLimits.nameBytesMax), "The lock's owner, shown to clients that find it held."
                ),
                .optional("wait_ms", .whole(0...LockRoutes.waitMsMax), "How long to wait for a held lock. Default: 0."),
                .optional(
                    "place", .whole(0...(1 << 53) - 1),
                    "The `place` in the error that ended the previous wait. The request then waits ahead of later arrivals, at any gateway."
                ),
            ]
                + leaseTime(default: "30")
        ).example(#"{"name":"report","owner":"worker-1","ttl_sec":30}"#), idempotencyKey: .takesLock,
        answers: [
            held,
            .problem(.conflict, "lock_held", "the lock is held, possibly by the same owner; the error says until when"),
        ]
    ).takingNamedIDsOnly

    static let renewLock = Operation(
        "renewLock", .keys, "Extends the lease of a lock.",
        body: .closed([lockName, fencingToken] + leaseTime(default: "the lease's present length")),
        idempotencyKey: .isRepeatable,
        answers: [held, lost])

    static let releaseLock = Operation(
        "releaseLock", .keys, "Releases a lock.", body: .object([lockName, fencingToken]),
        idempotencyKey: .isRepeatable, answers: [held, lost])

    static let readLock = Operation(
        "readLock", .keys, "Reads who holds a lock.", details: "The response never contains the token.",
        parameters: [lockInQuery],
        answers: [
            .json(
                .object([
                    .required("name", .text), .required("held", .flag), .required("owner", .text.orNull),
                    .required("expires_at", .moment.orNull),
                ]).named("LockState"))
        ])

    static let watchLock = Operation(
        "watchLock", .keys, "Streams the state of a lock, then every change of its holder.",
        details:
            "Renewals are not reported, and a short holding may be skipped. Events have no `id`: every connection begins with the present state.",
        parameters: [lockInQuery],
        answers: [
            .events([
                ("held", .object([.required("name", .text), .required("owner", .text)]).named("LockHeld")),
                ("free", .object([.required("name", .text)]).named("LockFree")),
            ])
        ])
}
