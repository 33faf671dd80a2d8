import HTTPTypes

/// Who may make a call; each includes the ones before.
package enum AccessRole: Int, Sendable, Hashable, Comparable, CaseIterable {
    /// Anybody, without a token.
    case open = 0
    /// Programs and people that use the applications.
    case client = 1
    /// People who run them.
    case `operator` = 2
    /// People who run the cluster.
    case admin = 3

    /// The role's name in configuration and tokens.
    package var name: String {
        switch self {
        case .open: "open"
        case .client: "client"
        case .operator: "operator"
        case .admin: "admin"
        }
    }

    /// How to get a token with this role.
    fileprivate var tokenAdvice: String {
        "create one with `stormo token create NAME --role \(name)`, or sign in at POST /login"
    }

    /// The role of a name.
    package init?(name: String) {
        guard let role = Self.allCases.first(where: { $0.name == name }) else { return nil }
        self = role
    }

    /// By what they include.
    package static func < (a: AccessRole, b: AccessRole) -> Bool { a.rawValue < b.rawValue }
}

/// Who makes a call.
package struct Identity: Sendable, Hashable {
    /// The name under which it signed in.
    package let name: String
    /// What it may.
    package let role: AccessRole
    /// Nil for a client whose role decides. A client with grants has the role `open`, which permits nothing by itself.
    package let grants: Grants?

    /// Grants take the place of the role.
    package init(name: String, role: AccessRole, grants: Grants? = nil) {
        self.name = name
        self.role = grants == nil ? role : .open
        self.grants = grants
    }

    /// The role as responses, lists and the audit log show it.
    package var roleName: String { grants == nil ? role.name : "limited" }

    /// The 403 for a role that is too low.
    func lacks(_ required: AccessRole, for action: String) -> Problem {
        .forbidden(
            "the token of \(name) has the role \(roleName), and \(action) needs one with the role \(required.name); \(required.tokenAdvice)"
        )
    }

    /// Nobody in particular.
    static let anonymous = Identity(name: "anonymous", role: .open)
}

/// What a request shows of who makes it.
enum Credential: Sendable, Hashable {
    /// Nothing.
    case none
    /// A bearer token that is not good (any more).
    case invalid
    /// A stream ticket that has expired, was revoked, or belongs to another stream.
    case invalidTicket
    /// A good one.
    case identity(Identity)
}

/// The client of one request.
struct Caller: Sendable {
    let credential: Credential
    /// Whether it has an operator's rights without a token.
    let isTrusted: Bool

    /// The identity that it has proved; nil for none.
    var known: Identity? { if case .identity(let identity) = credential { identity } else { nil } }

    /// The identity under which it may call a route. Throws 401 or 403. Grants are checked later, by ``Resources``.
    func identity(for route: Route) throws(Problem) -> Identity {
        if case .identity(let identity) = credential, identity.grants != nil { return identity }
        return try AccessPolicy.identity(for: route.role, showing: credential, isOpen: isTrusted)
    }
}

/// Decides who may make a call.
enum AccessPolicy {
    /// Who makes the call, or 401 and 403. `isOpen` is loopback without configured users (development): the calls of
    /// clients and operators need no token there; those of admins always do.
    static func identity(
        for required: AccessRole, showing credential: Credential, isOpen: Bool
    ) throws(Problem) -> Identity {
        switch credential {
        case .identity(let identity):
            if identity.role >= required { return identity }
            throw identity.lacks(required, for: "this request")
        case .none:
            if required == .open { return .anonymous }
            if isOpen, required <= .operator { return Identity(name: "developer", role: .operator) }
            throw Problem(
                .unauthorized, "unauthorized", "A token is needed",
                "no token was sent, and this request needs one with the role \(required.name); \(required.tokenAdvice)",
                headers: [.wwwAuthenticate: "Bearer realm=\"stormo\""])
        case .invalidTicket:
            throw Problem(
                .unauthorized, "invalid_token", "The ticket is not valid",
                "the stream ticket has expired, was revoked, or belongs to another stream; get a new one from POST /stream-tickets",
                headers: [.wwwAuthenticate: "Bearer realm=\"stormo\", error=\"invalid_token\""])
        case .invalid:
            if required == .open { return .anonymous }
            throw Problem(
                .unauthorized, "invalid_token", "The token is not valid",
                "the token is unknown, expired, revoked or not sent as Authorization: Bearer TOKEN, and this request needs one with the role \(required.name); \(required.tokenAdvice)",
                headers: [.wwwAuthenticate: "Bearer realm=\"stormo\", error=\"invalid_token\""])
        }
    }
}
