import JSON
package import StormoClient
package import Wire
import WireTransport

/// Who may use the gateways of a cluster: people with passwords, and programs with tokens. It is one document in the cluster, so
/// all gateways go by the same, and a change is seen whole or not at all.
package struct Accounts: Sendable, Hashable {
    /// What a program shows in place of a name and a password.
    package struct Token: Sendable, Hashable {
        /// Its name and what it permits.
        package fileprivate(set) var identity: Identity
        /// When it was made or last rotated, in milliseconds since 1970.
        package fileprivate(set) var createdMs: UInt64
        /// When it ends; nil: never.
        package fileprivate(set) var expiresMs: UInt64?
        /// The token itself is not kept.
        fileprivate(set) var digest: [UInt8]
        /// Nil for a token that cannot use SQS.
        package fileprivate(set) var accessKey: AccessKey?
        /// The secrets from before the rotations that had an overlap, newest first. A rotation drops those that have ended.
        package fileprivate(set) var previous: [PreviousSecret] = []

        package var name: String { identity.name }

        /// Whether it has ended.
        package func isExpired(nowMs: UInt64) -> Bool { expiresMs.map { $0 <= nowMs } ?? false }

        /// The previous secrets that are still valid.
        package func overlaps(nowMs: UInt64) -> [PreviousSecret] { previous.filter { nowMs < $0.untilMs } }
    }

    /// A token's text and access key that stay valid for a while after a rotation.
    package struct PreviousSecret: Sendable, Hashable {
        let digest: [UInt8]
        let accessKey: AccessKey?
        /// The end of the overlap, in milliseconds since 1970.
        package let untilMs: UInt64
    }

    /// Where a secret that is valid now was found.
    struct Match {
        /// In ``tokens``.
        let index: Int
        /// In the token's `previous`; nil for its present secret.
        let previous: Int?
    }

    /// People, by name.
    package private(set) var users: [GatewayUser] = []
    /// Tokens, by name.
    package private(set) var tokens: [Token] = []

    /// Where the document is.
    package static let key = Key.accounts
    /// Users, and tokens, that fit into one value.
    package static let entriesMax = 1_000
    /// The shortest password, in characters: long ones are worth more than odd ones (NIST SP 800-63B).
    package static let passwordCharactersMin = 12

    /// A token's lifetime, in milliseconds.
    package static let lifetimeMsRange: ClosedRange<UInt64> = 1_000...100 * 365 * 86_400_000
    /// How long a rotated token's old secrets stay valid, in milliseconds.
    package static let overlapMsRange: ClosedRange<UInt64> = 0...30 * 86_400_000
    /// Enough for a deployment.
    package static let overlapMsDefault: UInt64 = 3_600_000
    /// The previous secrets of one token that can be valid at once.
    static let overlapsMax = 8

    private static let tokenPrefix = "stormo_"
    private static let version = 1

    /// Nobody.
    package init() {}

    /// The user of a name.
    package func user(_ name: String) -> GatewayUser? { users.first { $0.name == name } }

    /// Whether a text has the form of a token that programs show.
    static func isToken(_ text: String) -> Bool { text.hasPrefix(tokenPrefix) }

    /// Finds a token by its text; nil for one that is unknown or has ended.
    func match(token text: String, nowMs: UInt64) -> Match? {
        let digest = Self.digest(text)
        return match(nowMs: nowMs) { stored, _ in ConstantTime.areEqual(stored, digest) }
    }

    /// The same by the id of its access key.
    func match(accessKey id: String, nowMs: UInt64) -> Match? { match(nowMs: nowMs) { _, key in key?.id == id } }

    private func match(nowMs: UInt64, where fits: ([UInt8], AccessKey?) -> Bool) -> Match? {
        if let index = tokens.firstIndex(where: { fits($0.digest, $0.accessKey) }) {
            return tokens[index].isExpired(nowMs: nowMs) ? nil : Match(index: index, previous: nil)
        }
        for (index, token) in tokens.enumerated() {
            let previous = token.previous.firstIndex { nowMs < $0.untilMs && fits($0.digest, $0.accessKey) }
            if let previous { return Match(index: index, previous: previous) }
        }
        return nil
    }

    /// Whom a token stands for; nil for one that is unknown or has ended.
    func identity(ofToken text: String, nowMs: UInt64) -> Identity? {
        match(token: text, nowMs: nowMs).map { tokens[$0.index].identity }
    }

    /// Whether a user, or a token that has not expired, has the role `admin`.
    func hasAdministrator(nowMs: UInt64) -> Bool {
        users.contains { $0.role == .admin }
            || tokens.contains { $0.identity.role == .admin && !$0.isExpired(nowMs: nowMs) }
    }

    private static func randomToken() -> String {
        tokenPrefix + Base64URL.encode((0..<32).map { _ in UInt8.random(in: .min ... .max) })
    }

    private static func digest(_ token: String) -> [UInt8] {
        Digests.hmacSHA256(Array(token.utf8), key: Array("stormo gateway token".utf8))
    }
}

// MARK: Changes

extension Accounts {
    /// Adds somebody. Takes about 0.3 s, to hash the password.
    package mutating func add(
        _ name: String, role: AccessRole = .open, grants: Grants? = nil, password: String, nowMs: UInt64
    ) throws(AccountError) {
        try Self.check(name: name)
        guard user(name) == nil else { throw .nameTaken(name) }
        guard users.count < Self.entriesMax else { throw .tooMany("users") }
        try Self.check(grants)
        users.append(
            GatewayUser(
                name: name, role: role, grants: grants, password: try Self.hash(password, of: name), sinceMs: nowMs))
        users.sort { $0.name < $1.name }
    }

    /// Gives somebody another password, and ends the sessions under the old one.
    package mutating func setPassword(_ password: String, of name: String, nowMs: UInt64) throws(AccountError) {
        let index = try index(ofUser: name)
        users[index] = GatewayUser(
            name: name, role: users[index].role, grants: users[index].grants,
            password: try Self.hash(password, of: name), sinceMs: users[index].nextSinceMs(nowMs: nowMs))
    }

    /// Sets a user's role, which replaces any grants. Running sessions follow.
    package mutating func setRole(_ role: AccessRole, of name: String) throws(AccountError) {
        let index = try index(ofUser: name)
        let user = users[index]
        users[index] = GatewayUser(name: name, role: role, password: user.password, sinceMs: user.sinceMs)
    }

    /// Changes a user's grants and returns them. Running sessions follow.
    package mutating func changeGrants(ofUser name: String, _ change: GrantChange) throws(AccountError) -> Grants {
        let index = try index(ofUser: name)
        let user = users[index]
        let grants = try change.applied(to: user.identity)
        try Self.check(grants)
        users[index] = GatewayUser(
            name: name, role: .open, grants: grants, password: user.password, sinceMs: user.sinceMs)
        return grants
    }

    /// Changes a token's grants and returns them.
    package mutating func changeGrants(ofToken name: String, _ change: GrantChange) throws(AccountError) -> Grants {
        let index = try index(ofToken: name)
        let grants = try change.applied(to: tokens[index].identity)
        try Self.check(grants)
        tokens[index].identity = Identity(name: name, role: .open, grants: grants)
        return grants
    }

    /// Whether nobody can show anything.
    package var isEmpty: Bool { users.isEmpty && tokens.isEmpty }

    /// Removes somebody, and ends their sessions.
    package mutating func remove(_ name: String) throws(AccountError) { users.remove(at: try index(ofUser: name)) }

    /// Makes a token, which is shown this once. In a full list it replaces ``tokenToDisplace(nowMs:)``.
    package mutating func addToken(
        _ name: String, role: AccessRole = .open, grants: Grants? = nil, nowMs: UInt64, lifetimeMs: UInt64?,
        accessKey: AccessKey? = nil
    ) throws(AccountError) -> String {
        try Self.check(name: name)
        guard !tokens.contains(where: { $0.name == name }) else { throw .nameTaken(name) }
        try Self.check(grants)
        if let expired = tokenToDisplace(nowMs: nowMs) { try removeToken(expired) }
        guard tokens.count < Self.entriesMax else { throw .tooMany("tokens") }
        let text = Self.randomToken()
        tokens.append(
            Token(
                identity: Identity(name: name, role: role, grants: grants), createdMs: nowMs,
                expiresMs: lifetimeMs.map { nowMs + $0 },
                digest: Self.digest(text), accessKey: accessKey))
        tokens.sort { $0.name < $1.name }
        return text
    }

    /// Gives a token a new text and access key, and returns them. The present ones stay valid for `overlapMs`, but not beyond their
    /// expiry. Earlier overlaps keep their ends, unless `overlapMs` is 0, which ends them all. The token's lifetime starts again.
    package mutating func rotateToken(
        _ name: String, overlapMs: UInt64, nowMs: UInt64
    ) throws(AccountError) -> (text: String, token: Token) {
        let index = try index(ofToken: name)
        let (old, text) = (tokens[index], Self.randomToken())
        var token = old
        token.createdMs = max(nowMs, old.createdMs + 1)
        token.expiresMs = old.expiresMs.map { token.createdMs + $0 - min($0, old.createdMs) }
        (token.digest, token.accessKey) = (Self.digest(text), old.accessKey.map { _ in .random() })
        let untilMs = min(nowMs + overlapMs, old.expiresMs ?? .max)
        token.previous = overlapMs == 0 ? [] : old.overlaps(nowMs: nowMs)
        if untilMs > nowMs {
            guard token.previous.count < Self.overlapsMax else { throw .tooManyOverlaps(name) }
            token.previous.insert(PreviousSecret(digest: old.digest, accessKey: old.accessKey, untilMs: untilMs), at: 0)
        }
        tokens[index] = token
        return (text, token)
    }

    /// Replaces the role or the grants of the token that `identity` names.
    mutating func setRights(ofToken identity: Identity) throws(AccountError) {
        try Self.check(identity.grants)
        tokens[try index(ofToken: identity.name)].identity = identity
    }

    /// Adds a user, or replaces the one of that name.
    mutating func put(_ user: GatewayUser) throws(AccountError) {
        try Self.check(name: user.name)
        try Self.check(user.grants)
        let others = users.filter { $0.name != user.name }
        guard others.count < Self.entriesMax else { throw .tooMany("users") }
        users = (others + [user]).sorted { $0.name < $1.name }
    }

    /// The name of the token that expired first; nil if none has, or the list has room.
    package func tokenToDisplace(nowMs: UInt64) -> String? {
        guard tokens.count >= Self.entriesMax else { return nil }
        return tokens.filter { $0.isExpired(nowMs: nowMs) }.min { $0.expiresMs ?? 0 < $1.expiresMs ?? 0 }?.name
    }

    /// Ends a token.
    package mutating func removeToken(_ name: String) throws(AccountError) {
        tokens.remove(at: try index(ofToken: name))
    }

    private func index(ofToken name: String) throws(AccountError) -> Int {
        guard let index = tokens.firstIndex(where: { $0.name == name }) else {
            throw .unknown(name, known: tokens.map(\.name))
        }
        return index
    }

    private func index(ofUser name: String) throws(AccountError) -> Int {
        guard let index = users.firstIndex(where: { $0.name == name }) else {
            throw .unknown(name, known: users.map(\.name))
        }
        return index
    }

    private static func check(_ grants: Grants?) throws(AccountError) {
        if let count = grants?.all.count, count > Grants.countMax { throw .tooManyGrants(count) }
    }

    private static func check(name: String) throws(AccountError) {
        let isPlain = name.utf8.allSatisfy { $0 > 0x20 && $0 != 0x7F }
        guard (1...64).contains(name.utf8.count), isPlain else { throw .badName(name) }
    }

    /// What is kept of a password; throws for one that is too short or easily guessed.
    package static func hash(_ password: String, of name: String) throws(AccountError) -> PasswordHash {
        guard password.count >= passwordCharactersMin else {
            throw .weakPassword("it has \(password.count) characters, expected at least \(passwordCharactersMin)")
        }
        guard Set(password).count >= 5 else { throw .weakPassword("it repeats the same few characters") }
        guard !password.lowercased().contains(name.lowercased()) || name.count < 4 else {
            throw .weakPassword("it contains the name")
        }
        guard let hash = PasswordHash(password: password) else {
            throw .weakPassword("it is longer than \(PasswordHash.passwordBytesMax) bytes")
        }
        return hash
    }
}

/// Why an account cannot be changed so.
package enum AccountError: Error, Sendable, Hashable, CustomStringConvertible {
    case nameTaken(String)
    case unknown(String, known: [String])
    case badName(String)
    case weakPassword(String)
    case tooMany(String)
    case tooManyGrants(Int)
    case tooManyOverlaps(String)
    /// The document would not fit into one value.
    case tooLarge
    /// Grants were to be added to or removed from an account that has a role.
    case hasRole(Identity)
    case lacksGrant(Grant, Identity)
    /// The change would leave no account that can manage accounts over HTTP.
    case lastAdministrator
    /// The document is of a later version, or damaged.
    case unreadable

    package var description: String {
        switch self {
        case .nameTaken(let name): "'\(name)' exists already: choose another name, or remove it first"
        case .unknown(let name, let known):
            "there is no '\(name)'"
                + (known.isEmpty ? "; there is none at all yet" : ": there are \(known.joined(separator: ", "))")
        case .badName(let name): "'\(name)' cannot be a name: expected 1 to 64 bytes without spaces"
        case .weakPassword(let why): "the password is not good enough: \(why)"
        case .tooMany(let what): "there are \(Accounts.entriesMax) \(what) already, the most there may be"
        case .tooManyGrants(let count):
            "that makes \(count) grants, expected at most \(Grants.countMax): use a prefix, as in write:key:billing/*"
        case .tooManyOverlaps(let name):
            "'\(name)' has \(Accounts.overlapsMax) old secrets that are still valid: wait until one ends, or end them all with an overlap of 0"
        case .tooLarge:
            "all users, tokens and grants together would exceed \(WireLimits.valueBytesMax) bytes: remove some, or use prefixes"
        case .hasRole(let identity):
            "'\(identity.name)' has the role \(identity.roleName) and no grants: allow --replace gives it grants in place of the role"
        case .lacksGrant(let grant, let identity):
            "'\(identity.name)' has no grant \(grant): it has \(identity.grants?.summary ?? "none")"
        case .lastAdministrator: "that would leave no administrator: add another one first"
        case .unreadable: "the list of users was written by a later version: use that one"
        }
    }
}

// MARK: The document

extension Accounts {
    /// Reads the document; nil for one of a later version.
    package init?(_ bytes: [UInt8]) {
        guard let value = try? JSONValue(parsing: bytes), value["version"]?.whole == UInt64(Self.version),
            case .array(let users)? = value["users"], case .array(let tokens)? = value["tokens"]
        else { return nil }
        for user in users {
            guard let name = user["name"]?.text, let role = user["role"]?.text.flatMap(AccessRole.init(name:)),
                let password = user["password"]?.text.flatMap({ PasswordHash($0) }), let since = user["since_ms"]?.whole
            else { return nil }
            self.users.append(
                GatewayUser(
                    name: name, role: role, grants: Self.grants(of: user, role), password: password, sinceMs: since))
        }
        for token in tokens {
            guard let name = token["name"]?.text, let role = token["role"]?.text.flatMap(AccessRole.init(name:)),
                let digest = token["digest"]?.text.flatMap({ Hex.bytes($0) }), let created = token["created_ms"]?.whole
            else { return nil }
            self.tokens.append(
                Token(
                    identity: Identity(name: name, role: role, grants: Self.grants(of: token, role)),
                    createdMs: created, expiresMs: token["expires_ms"]?.whole, digest: digest,
                    accessKey: Self.accessKey(of: token), previous: Self.previousSecrets(of: token)))
        }
    }

    /// The newest is stored in `previous`, where release 0.5.0 reads it, and the others in `earlier`.
    private static func previousSecrets(of token: JSONValue) -> [PreviousSecret] {
        guard let newest = token["previous"].flatMap(previous) else { return [] }
        guard case .array(let earlier)? = token["earlier"] else { return [newest] }
        return [newest] + earlier.compactMap(previous)
    }

    private static func previous(_ value: JSONValue) -> PreviousSecret? {
        guard let digest = value["digest"]?.text.flatMap({ Hex.bytes($0) }), let untilMs = value["until_ms"]?.whole
        else { return nil }
        return PreviousSecret(digest: digest, accessKey: accessKey(of: value), untilMs: untilMs)
    }

    private static func accessKey(of token: JSONValue) -> AccessKey? {
        guard let id = token["access_key_id"]?.text, let secret = token["secret_access_key"]?.text else { return nil }
        return AccessKey(id: id, secret: secret)
    }

    /// An account with grants is stored with the role `open`. Release 0.1.0 ignores `grants` and permits that role nothing; when it
    /// rewrites the document, the account is left with no grants. A grant that this version cannot parse permits nothing.
    private static func grants(of account: JSONValue, _ role: AccessRole) -> Grants? {
        guard case .array(let texts)? = account["grants"] else { return role == .open ? Grants([]) : nil }
        return Grants(texts.compactMap { $0.text.flatMap { try? Grant($0) } })
    }

    /// The document.
    package var bytes: [UInt8] {
        var writer = JSONWriter()
        writer.object { writer in
            writer.member("version", Self.version)
            writer.name("users")
            writer.array { writer in
                for user in users {
                    writer.object {
                        $0.member("name", user.name)
                        $0.member("role", user.role.name)
                        if let grants = user.grants { $0.strings("grants", grants.texts) }
                        $0.member("password", "\(user.password)")
                        $0.member("since_ms", user.sinceMs)
                    }
                }
            }
            writer.name("tokens")
            writer.array { writer in
                for token in tokens {
                    writer.object {
                        $0.member("name", token.name)
                        $0.member("role", token.identity.role.name)
                        if let grants = token.identity.grants { $0.strings("grants", grants.texts) }
                        $0.member("digest", Hex.text(token.digest))
                        $0.member("created_ms", token.createdMs)
                        if let expiresMs = token.expiresMs { $0.member("expires_ms", expiresMs) }
                        $0.members(of: token.accessKey)
                        guard let previous = token.previous.first else { return }
                        $0.name("previous")
                        $0.object { $0.members(ofSecret: previous) }
                        let earlier = Array(token.previous.dropFirst())
                        if !earlier.isEmpty { $0.objects("earlier", earlier) { $1.members(ofSecret: $0) } }
                    }
                }
            }
        }
        return writer.bytes
    }

    /// What the cluster has now.
    package static func load(from keys: some KeyStore) async throws -> Accounts {
        try Accounts(stored: await keys.get(key, consistency: .quorum)?.value)
    }

    /// Decodes the value of ``key``, which is nil in a cluster without accounts.
    init(stored bytes: [UInt8]?) throws(AccountError) {
        guard let accounts = bytes.map({ Accounts($0) }) ?? Accounts() else { throw .unreadable }
        self = accounts
    }

    /// Changes what the cluster has, also when others do so at the same time. Throws ``AccountError`` and `ClientError`.
    package static func change<Value>(
        in keys: some KeyStore, _ change: (inout Accounts) throws(AccountError) -> Value
    ) async throws -> Value {
        var result = Result<Value, AccountError>.failure(.unreadable)
        try await keys.update(key) { present in
            // Every attempt sets the result, because an earlier one that lost a conflict has stored nothing.
            do throws(AccountError) {
                var accounts = try Accounts(stored: present?.value)
                result = .success(try change(&accounts))
                let bytes = accounts.bytes
                guard bytes.count <= WireLimits.valueBytesMax else { throw .tooLarge }
                return bytes == (present?.value ?? Accounts().bytes) ? .keep : .set(bytes)
            } catch {
                result = .failure(error)
                return .keep
            }
        }
        return try result.get()
    }
}

extension JSONWriter {
    /// Writes an access key with its secret; nothing for nil.
    mutating func members(of key: AccessKey?) {
        guard let key else { return }
        member("access_key_id", key.id)
        member("secret_access_key", key.secret)
    }

    fileprivate mutating func members(ofSecret previous: Accounts.PreviousSecret) {
        member("digest", Hex.text(previous.digest))
        member("until_ms", previous.untilMs)
        members(of: previous.accessKey)
    }
}

extension JSONValue {
    fileprivate var text: String? { if case .string(let text) = self { text } else { nil } }
    fileprivate var whole: UInt64? { if case .number(let number) = self { UInt64(number.text) } else { nil } }
}
