import HTTPTypes
import JSON

extension Operation.Group {
    static let accounts = Operation.Group(
        name: "Users and tokens",
        note:
            "The accounts of all gateways. A new secret works at once, and any other change within a second. No response here is stored, so `Idempotency-Key` has no effect."
    )
}

extension Schema {
    private static let shownRights: [Member] = [
        .required("name", .text), .required("role", .words(["client", "operator", "admin", "limited"])),
        .optional("grants", .list(.text), "Present if the role is `limited`."),
        .required("version", .text, "For `If-Match`. It changes with the rights, the password or the secret."),
    ]

    fileprivate static let user = object(shownRights + [.required("password_since", .moment)]).named("User")

    fileprivate static let token = object(
        shownRights + [
            .required("created", .moment, "The time of its creation or last rotation."),
            .required("expires", .moment.orNull),
            .optional("last_used", .moment, "Up to a minute behind. Absent if no use is recorded."),
            .optional("previous_until", .moment, "When the last overlap of its rotations ends."),
            .optional("previous_last_used", .moment, "The last use of an old secret that is still valid."),
            .optional("access_key_id", .text),
            .optional("token", .text, "Only in the response that creates or rotates it."),
            .optional("secret_access_key", .text, "Likewise."),
        ]
    ).named("Token")

    fileprivate static func rights(and more: [Member]) -> Schema {
        closed(
            [
                .optional("role", .words(["client", "operator", "admin"]), "Send either `role` or `grants`."),
                .optional("grants", .list(.text(1...1_024), 0...Grants.countMax)),
            ] + more
        ).relating {
            $0.has("role") != $0.has("grants") || ($0.has("password") && !$0.has("role"))
                ? [] : [FieldError(field: "role", detail: "expected exactly one of role and grants")]
        }
    }
}

// Calls of AccountRoutes.
extension Operation {
    private static let accountName = Parameter.path("name", .text(1...64))
    private static let lastAdministrator = Answer.problem(
        .conflict, "last_administrator", "no user or token with the role `admin` would be left")
    private static let accountsFull = Answer.problem(.conflict, "accounts_full", "there is no room for it")
    private static let accountChanged = Answer.problem(
        .preconditionFailed, "precondition_failed", "the account has another version")
    private static let unknownToken = Answer.problem(.notFound, "token_not_found", "there is no such token")

    static let listUsers = Operation("listUsers", .accounts, "Lists the users.", answers: [.json(.counted(.user))])

    static let putUser = Operation(
        "putUser", .accounts, "Adds a user, or replaces a user's role or grants.",
        details: "With only a `password`, an existing user keeps the role or grants.",
        parameters: [accountName, .ifMatch, .ifNoneMatch],
        body: .rights(and: [
            .optional(
                "password", .text(Accounts.passwordCharactersMin...PasswordHash.passwordBytesMax),
                "Required for a new user. It ends the user's sessions.")
        ]).example(#"{"role":"client","password":"correct horse battery"}"#), idempotencyKey: .ignored,
        answers: [
            .json(.user, "the user was changed"), .json(.user, "the user was added", status: .created),
            lastAdministrator, accountsFull, accountChanged,
        ])

    static let deleteUser = Operation(
        "deleteUser", .accounts, "Removes a user, and ends the user's sessions.", parameters: [accountName],
        idempotencyKey: .ignored,
        answers: [
            .empty("the user was removed"), .problem(.notFound, "user_not_found", "there is no such user"),
            lastAdministrator,
        ])

    static let listTokens = Operation(
        "listTokens", .accounts, "Lists the tokens, without their secrets.", answers: [.json(.counted(.token))])

    static let putToken = Operation(
        "putToken", .accounts, "Creates a token, or replaces a token's role or grants.",
        details: "If the response to a creation is lost, rotate the token.",
        parameters: [accountName, .ifMatch, .ifNoneMatch],
        body: .rights(and: [
            .optional(
                "lifetime_sec", .seconds(msRange: Accounts.lifetimeMsRange), "Only for a new token. Default: for ever."),
            .optional("sqs", .flag, "Only for a new token: it also gets an access key."),
        ]).example(#"{"grants":["publish:topic:orders"]}"#), idempotencyKey: .ignored,
        answers: [
            .json(.token, "the token was changed"), .json(.token, "the token was created", status: .created),
            .problem(.conflict, "token_exists", "the request has `lifetime_sec` or `sqs`, and the token exists"),
            lastAdministrator, accountsFull, accountChanged,
        ])

    static let rotateToken = Operation(
        "rotateToken", .accounts, "Gives a token a new secret and access key, and starts its lifetime again.",
        details: "Its stream tickets end. Up to \(Accounts.overlapsMax) overlaps run at once, each until its own end; "
            + "an `overlap_sec` of 0 ends them all.", parameters: [accountName],
        body: .closed([
            .optional(
                "overlap_sec", .seconds(msRange: Accounts.overlapMsRange),
                "How long the present secret and access key stay valid. Default: \(Accounts.overlapMsDefault / 1_000).")
        ]).example(#"{"overlap_sec":600}"#), idempotencyKey: .ignored,
        answers: [.json(.token), unknownToken, accountsFull])

    static let deleteToken = Operation(
        "deleteToken", .accounts, "Revokes a token and its access key.", parameters: [accountName],
        idempotencyKey: .ignored, answers: [.empty("the token was revoked"), unknownToken, lastAdministrator])
}
