import FoundationEssentials
import StormoClient
import Synchronization
import Wire
import WireTransport

/// Whom a gateway knows: the users of its settings, and those of the cluster as they were a moment ago. While the cluster does not
/// answer, the gateway goes by what it knew, unless it may be on the smaller side of a split.
final class AccountDirectory: Sendable {
    /// When the accounts were last read, and since when that may be too long ago. Times are those of the monotonic clock.
    private final class Freshness: Sendable {
        let readMs = Atomic<UInt64>(0)
        /// Set by a split, and cleared only by a read: the nodes come back within reach before their accounts do.
        let hasBeenCutOff = Atomic(false)
    }

    /// How long the accounts hold without most nodes, in milliseconds. An admitted request may wait for another second.
    private static let cutOffMs: UInt64 = 4_000

    private let freshness = Freshness()
    private let reachesMostNodes: @Sendable () -> Bool
    private let configured: [GatewayUser]
    private let stored: SharedAnswer<KnownAccounts>
    /// The time of day by which tokens and tickets expire.
    let nowMs: @Sendable () -> UInt64

    /// Asks the cluster again after `maxAgeMs`: so long a removed user can still be served.
    init(
        configured: [GatewayUser], maxAgeMs: UInt64, nowMs: @escaping @Sendable () -> UInt64,
        reachesMostNodes: @escaping @Sendable () -> Bool = { true },
        load: @escaping @Sendable () async throws -> Accounts
    ) {
        self.configured = configured
        (self.nowMs, self.reachesMostNodes) = (nowMs, reachesMostNodes)
        stored = SharedAnswer(maxAgeMs: maxAgeMs, keepsLast: true) { [freshness] earlier in
            do {
                let beganMs = SystemClock.monotonicMs
                let accounts = try await load()
                freshness.readMs.store(beganMs, ordering: .relaxed)
                freshness.hasBeenCutOff.store(false, ordering: .relaxed)
                return KnownAccounts(accounts, after: earlier)
            } catch let error as AccountError {
                throw ClientError.refused(.wrongVersion, "\(error)")
            }
        }
    }

    /// Whether most nodes may have revoked an account that this gateway still knows.
    var isOutdated: Bool {
        SystemClock.monotonicMs > freshness.readMs.load(ordering: .relaxed) + Self.cutOffMs
            && (freshness.hasBeenCutOff.load(ordering: .relaxed) || !reachesMostNodes())
    }

    /// Looks for splits until the task is cancelled. A moment without a connection, as when a node dies, is none.
    func noticeSplits() async {
        var misses = 0
        while (try? await Task.sleep(for: .milliseconds(Self.cutOffMs / 8))) != nil {
            misses = reachesMostNodes() ? 0 : misses + 1
            if misses >= 4 { freshness.hasBeenCutOff.store(true, ordering: .relaxed) }
        }
    }

    static let outdated = ClientError.noQuorum(
        "this gateway has lost at least half of the nodes, so it cannot check the account")

    func isConfigured(_ name: String) -> Bool { configured.contains { $0.name == name } }

    /// `nowMs`, for sessions.
    var now: Date { Date(timeIntervalSince1970: Double(nowMs()) / 1_000) }

    /// Whether there is nobody who could sign in or show a token. Throws while that is not known. With `isCurrent`, a first
    /// account that was made a moment ago counts.
    func isEmpty(isCurrent: Bool = false) async throws -> Bool {
        guard configured.isEmpty else { return false }
        return try await all { !isCurrent || !$0.accounts.isEmpty }.accounts.isEmpty
    }

    /// The same as far as nothing has to be asked for that; nil when it has.
    var isKnownEmpty: Bool? {
        guard configured.isEmpty else { return false }
        return stored.known?.accounts.isEmpty
    }

    /// The cluster's accounts.
    func all() async throws -> KnownAccounts { try await stored.value() }

    /// The cluster's accounts, read anew if they lack what `isKnown` looks for: it may have been made a moment ago.
    func all(knowing isKnown: (KnownAccounts) -> Bool) async throws -> KnownAccounts {
        let known = try await stored.value()
        return isKnown(known) ? known : try await stored.freshValue()
    }

    /// The cluster's accounts; nil if it has to be asked.
    var allIfKnown: KnownAccounts? { stored.known }

    /// Stores the last uses of tokens until the task is cancelled.
    func storeUses(in client: StormoClient) async {
        while (try? await Task.sleep(for: .seconds(1))) != nil {
            for use in (stored.latest?.uses ?? [:]).values { await use.store(in: client) }
        }
    }

    /// The user of a name; nil when there is none. With `isCurrent`, every earlier change of the password counts.
    func user(_ name: String, isCurrent: Bool = false) async throws -> GatewayUser? {
        if let user = configured.first(where: { $0.name == name }) { return user }
        return try await all { !isCurrent && $0.accounts.user(name) != nil }.accounts.user(name)
    }

    /// The program's token of a name; nil if there is none or it has expired.
    func token(named name: String) async throws -> Accounts.Token? {
        let isWanted = { [nowMs] (token: Accounts.Token) in token.name == name && !token.isExpired(nowMs: nowMs()) }
        return try await all { $0.accounts.tokens.contains(where: isWanted) }.accounts.tokens.first(where: isWanted)
    }

    /// What a program's token shows, as far as nothing has to be asked for that; nil when it has.
    func knownCredential(ofToken text: String) -> Credential? {
        stored.known?.identity(ofToken: text, nowMs: nowMs()).map(Credential.identity)
    }

    /// Whom a program's token stands for; nil when it is not good.
    func identity(ofToken text: String) async throws -> Identity? {
        try await all { $0.identity(ofToken: text, nowMs: nowMs()) != nil }.identity(ofToken: text, nowMs: nowMs())
    }
}
