package import StormoClient
import Synchronization
import Wire

/// Whether one secret of a token was used since the gateway last stored that. A request only sets a flag.
final class TokenUse: Sendable {
    fileprivate static let prefix = SystemKeys.gateway.key("token-use/")
    /// The least time between two writes for one secret.
    private static let pauseMs: UInt64 = 60_000
    /// A revoked token's key is left to expire.
    private static let keptMs = min(365 * 86_400_000, WireLimits.ttlMsRange.upperBound)

    private let key: Key
    private let isUsed = Atomic(false)
    /// The last use that is not stored yet, and the time of the last write.
    private let times = Mutex<(usedMs: UInt64?, storedMs: UInt64)>((nil, 0))

    init(digest: [UInt8]) { key = Self.key(digest) }

    fileprivate static func key(_ digest: [UInt8]) -> Key { Key(prefix.bytes + Hex.text(Array(digest.prefix(8))).utf8) }

    /// Reads first, so that the threads of a busy gateway share the flag's cache line.
    func record() { if !isUsed.load(ordering: .relaxed) { isUsed.store(true, ordering: .relaxed) } }

    /// Stores the last use, if that is due. After a failure it tries again at the next turn.
    func store(in client: StormoClient) async {
        let nowMs = client.timeOfDayMs
        let due = times.withLock { times -> UInt64? in
            if isUsed.exchange(false, ordering: .relaxed) { times.usedMs = nowMs }
            guard times.usedMs != nil, !(times.storedMs..<times.storedMs + Self.pauseMs).contains(nowMs) else {
                return nil
            }
            times.storedMs = nowMs
            return times.usedMs
        }
        guard let due else { return }
        let update = try? await client.update(key) { present in
            present.flatMap { TokenUses.time($0.value) } ?? 0 < due
                ? .set(Array("\(due)".utf8), ttlMs: Self.keptMs) : .keep
        }
        if update != nil { times.withLock { $0.usedMs = nil } }
    }
}

/// The last uses of tokens that the gateways have stored, in milliseconds since 1970. They lag by up to a minute.
package struct TokenUses: Sendable {
    private var times: [Key: UInt64] = [:]

    /// Reads them all.
    package init(from client: StormoClient) async throws(ClientError) {
        for item in try await client.scanAll(prefix: TokenUse.prefix.description) {
            times[item.key] = item.cell.value(atMs: 0).flatMap(Self.time)
        }
    }

    fileprivate static func time(_ value: [UInt8]) -> UInt64? { UInt64(String(decoding: value, as: UTF8.self)) }

    /// Of the token's present text or access key; nil if no use is recorded.
    package func lastMs(of token: Accounts.Token) -> UInt64? { times[TokenUse.key(token.digest)] }

    /// Of any of the texts or access keys from before its rotations.
    package func lastMs(of previous: [Accounts.PreviousSecret]) -> UInt64? {
        previous.compactMap { times[TokenUse.key($0.digest)] }.max()
    }
}
