import FoundationEssentials
import StormoClient
import Wire
import WireTransport

/// Whom a gateway knows: the users of its settings, and those of the cluster as they were a moment ago. While the cluster does not
/// answer, the gateway goes by what it knew.
final class AccountDirectory: Sendable {
    private let configured: [GatewayUser]
    private let stored: SharedAnswer<KnownAccounts>
    /// The time of day by which tokens and tickets expire.
    let nowMs: @Sendable () -> UInt64

    /// Asks the cluster again after `maxAgeMs`: so long a removed user can still be served.
    init(
        configured: [GatewayUser], maxAgeMs: UInt64, nowMs: @escaping @Sendable () -> UInt64,
        load: @escaping @Sendable () async throws -> Accounts
    ) {
        self.configured = configured
        self.nowMs = nowMs
        stored = SharedAnswer(maxAgeMs: maxAgeMs, keepsLast: true) { earlier in
            do { return KnownAccounts(try await load(), after: earlier) } catch let error as AccountError {
                throw ClientError.refused(.wrongVersion, "\(error)")
            }
        }
    }

    /// `nowMs`, for sessions.
    var now: Date { Date(timeIntervalSince1970: Double(nowMs()) / 1_000) }

    /// Whether there is nobody who could sign in or show a token. Throws while that is not known.
    func isEmpty() async throws -> Bool {
        guard configured.isEmpty else { return false }
        return try await stored.value().accounts.isEmpty
    }

    /// The same as far as nothing has to be asked for that; nil when it has.
    var isKnownEmpty: Bool? {
        guard configured.isEmpty else { return false }
        return stored.known?.accounts.isEmpty
    }

    /// The cluster's accounts.
    func all() async throws -> KnownAccounts { try await stored.value() }

    /// The same; nil if the cluster has to be asked.
    var allIfKnown: KnownAccounts? { stored.known }

    /// Stores the last uses of tokens until the task is cancelled.
    func storeUses(in client: StormoClient) async {
        while (try? await Task.sleep(for: .seconds(1))) != nil {
            for use in (stored.latest?.uses ?? [:]).values { await use.store(in: client) }
        }
    }

    /// The user of a name; nil when there is none.
    func user(_ name: String) async throws -> GatewayUser? {
        if let user = configured.first(where: { $0.name == name }) { return user }
        return try await stored.value().accounts.user(name)
    }

    /// The program's token of a name; nil if there is none or it has expired.
    func token(named name: String) async throws -> Accounts.Token? {
        try await stored.value().accounts.tokens.first { $0.name == name && !$0.isExpired(nowMs: nowMs()) }
    }

    /// What a program's token shows, as far as nothing has to be asked for that; nil when it has.
    func knownCredential(ofToken text: String) -> Credential? {
        stored.known.map { accounts in
            accounts.identity(ofToken: text, nowMs: nowMs()).map(Credential.identity) ?? .invalid
        }
    }

    /// Whom a program's token stands for; nil when it is not good.
    func identity(ofToken text: String) async throws -> Identity? {
        try await stored.value().identity(ofToken: text, nowMs: nowMs())
    }
}
