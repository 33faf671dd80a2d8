import HTTPTypes
import StormoClient
import Wire

extension Schema {
    private static let key = Member.required("key", .keyName)
    private static let values: [Member] = [
        .required("value", .any, "Any JSON."), .required("value_base64", .base64, "A value that is not JSON."),
    ]

    private static let check = either([
        .closed([key, .required("absent", .flag, "True.")]), .closed([key, .required("version", .text(1...255))]),
        .closed([key, .required("value", .any, "Compared as JSON; null if the key must not exist.")]),
        .closed([key, .required("value_base64", .base64, "Compared byte by byte.")]),
        .closed([.required("lock", .text(1...StormoClient.lockNameBytesMax)), Operation.fencingToken]),
    ]).named("TransactionCheck")

    private static let keepsExpiry = Member.optional(
        "keep_ttl", .flag,
        "True keeps the expiry of an existing value. `ttl` then applies only if this creates the key.")

    private static let write = either(
        values.map { .closed([key, $0, timeToLive, keepsExpiry]) } + [
            .closed([
                key, .required("increment", .whole(.min ... .max), "A key that does not exist counts as 0."),
                .optional("min", .whole(.min ... .max), "A lower result refuses the transaction."),
                .optional("ttl", seconds(msRange: WireLimits.ttlMsRange), "Applies only if this creates the key."),
            ]),
            .closed([key, .required("delete", .flag, "True.")]),
        ]
    ).named("TransactionWrite")

    private static let publish = newRecord(
        prefix: "Topic",
        with: [
            .required("topic", .text(1...WireLimits.nameBytesMax)),
            .optional("version_of", .keyName, "A written key, whose new version becomes the header `version`."),
        ] + delayMembers
    ).named("TransactionRecord")

    private static let ack = closed([
        .required("queue", .text(1...QueueLimits.nameBytesMax)), .required("receipt", .text),
    ]).named("TransactionAck")

    private static let cancel = closed([
        .required("topic", .text(1...WireLimits.nameBytesMax)), .required("id", .text(1...ScheduleLimits.idBytesMax)),
    ]).named("TransactionCancel")

    private static let checks = Member.optional("checks", .list(check, 0...WireLimits.transactionKeysMax))

    private static let effects: [Member] = [
        .optional("writes", .list(write, 0...WireLimits.transactionKeysMax), "Each key at most once."),
        .optional("records", .list(publish, 0...WireLimits.transactionRecordsMax)),
        .optional("acks", .list(ack, 0...WireLimits.transactionRecordsMax)),
        .optional(
            "cancels", .list(cancel, 0...WireLimits.transactionKeysMax / 3),
            "Delayed records to cancel, if they still wait."),
    ]

    fileprivate static let transaction = closed(
        [checks, .optional("reads", .list(.keyName, 0...WireLimits.transactionKeysMax))] + effects
    ).named("Transaction")

    fileprivate static let submission = closed([
        .required("idempotency_key", .text(1...255), "It shares its outcome with the header of `POST /txn`."),
        .required("transaction", closed([checks] + effects).named("TransactionWithoutReads")),
        .optional("respond_async", .flag, "As the header `Prefer`."),
    ])

    private static let stored: [Member] = [.optional("version", .version), .optional("expires_at", .moment)]

    private static let read = object(
        [
            .required("key", .text), .optional("absent", .flag, "Set if the key does not exist."),
            .optional("value", .any), .optional("value_base64", .base64),
        ] + stored
    ).named("TransactionRead")

    fileprivate static let transactionResult = object([
        .required("reads", .list(read), "The values before the writes."),
        .required(
            "writes", .list(.object(stored + [.optional("value", .whole(.min ... .max), "The sum of an increment.")])),
            "A deletion's entry is empty."),
        .optional("scheduled", .list(.scheduledID), "One entry for each delayed record."),
        .optional("pending", .flag, "Set with status 202."),
    ]).named("TransactionResult")
}

extension Operation {
    static let transact = Operation(
        "transact", .keys,
        "Checks, reads and writes keys, publishes records and acknowledges messages, all or nothing.",
        details:
            "Checks and reads see the state before the writes. `writes` needs the role operator. With an `Idempotency-Key`, a retry gets the first outcome, even after a 504 and even if that is a 409. A transaction without effects ignores the key.",
        parameters: [
            .header(
                "Prefer", .text,
                "With `respond-async`, a transaction without acknowledgements may respond with 202 before its records are published."
            )
        ],
        body: .transaction.example(
            #"{"checks":[{"key":"order/17","absent":true}],"writes":[{"key":"order/17","value":"lamp"},{"key":"orders","increment":1}]}"#
        ), idempotencyKey: .isKeptInCommit,
        answers: [
            .json(.transactionResult, "it has committed"),
            .json(
                .transactionResult, "it has committed, and its records follow, as when a partition is unavailable",
                status: .accepted),
            .problem(.notFound, "topic_not_found", "a record's topic does not exist"),
            .problem(.notFound, "queue_not_found", "an acknowledgement's queue does not exist"),
            .problem(.conflict, "transaction_refused", "`failures` has the `entry` and the `code` of each cause"),
            .problem(.conflict, "computed_key", "an application computes one of the keys"),
            .problem(.conflict, "topic_deleted", "a queue's topic was deleted"),
            .problem(.contentTooLarge, "transaction_too_large", "it exceeds a limit"),
            .problem(.unprocessableContent, "invalid_receipt", "the queue did not issue a receipt"),
            .problem(.serviceUnavailable, "contended", "other requests kept using its keys; nothing was changed"),
        ]
    ).carryingValues(1)

    static let transactMany = Operation(
        "transactMany", .keys, "Runs many independent transactions at once, each with its own outcome.",
        details:
            "If any entry is invalid or forbidden, nothing runs. After \(TransactionRoutes.batchWaitMs) ms, and once half of them have ended, the others get status 504 and go on.",
        body: .closed([.required("transactions", .list(.submission, 1...TransactionRoutes.batchMax))]).example(
            #"{"transactions":[{"idempotency_key":"a7","transaction":{"writes":[{"key":"visits","increment":1}]}}]}"#),
        idempotencyKey: .ignored,
        answers: [
            .json(
                .object([
                    .required(
                        "results", .list(.object([.required("status", .whole(200...599))])),
                        "For each entry, the status and the members of the response that `POST /txn` would give.")
                ])),
            .problem(.conflict, "computed_key", "an application computes one of the keys"),
            .problem(.unprocessableContent, "invalid_receipt", "a receipt has the wrong form"),
        ]
    ).carryingValues(1)
}
