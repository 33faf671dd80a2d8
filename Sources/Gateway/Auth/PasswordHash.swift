import COpenSSL
import FoundationEssentials
import WireTransport

/// A password as it may be kept: its scrypt key (RFC 7914) with salt and cost, as text in the PHC form
/// `$scrypt$ln=15,r=8,p=3$salt$key` (base 64 without padding).
package struct PasswordHash: Sendable, Hashable {
    private let logRounds: Int
    private let blockSize: Int
    private let parallelism: Int
    private let salt: [UInt8]
    private let key: [UInt8]

    /// 2^15 blocks of 1 KiB: 32 MiB and about a tenth of a second for each pass.
    private static let logRounds = 15
    /// Three passes at 32 MiB cost an attacker about as much as one at 128 MiB.
    private static let parallelism = 3
    /// Beyond 64 MiB a few sign-ins at once could exhaust a small host.
    private static let logRoundsRange = 10...16
    /// OpenSSL refuses to take more; twice what the highest cost needs.
    private static let memoryBytesMax: UInt64 = 128 << 20
    /// The key's length.
    private static let keyBytes = 32
    /// The longest password, in bytes.
    package static let passwordBytesMax = 1_024

    /// Hashes a password under a fresh salt. Takes about 0.3 s. Nil for an empty one or one that is too long.
    package init?(password: String) {
        var generator = SystemRandomNumberGenerator()
        let salt = (0..<16).map { _ in UInt8.random(in: .min ... .max, using: &generator) }
        guard let key = Self.derive(password, salt, Self.logRounds, 8, Self.parallelism) else { return nil }
        logRounds = Self.logRounds
        blockSize = 8
        parallelism = Self.parallelism
        self.salt = salt
        self.key = key
    }

    /// Reads back what `description` wrote; nil for any other text.
    package init?(_ text: String) {
        let parts = text.split(separator: "$", omittingEmptySubsequences: false)
        guard parts.count == 5, parts[0].isEmpty, parts[1] == "scrypt" else { return nil }
        var costs: [Substring: Int] = [:]
        for part in parts[2].split(separator: ",") {
            let halves = part.split(separator: "=")
            guard halves.count == 2, let value = Int(halves[1]) else { return nil }
            costs[halves[0]] = value
        }
        guard let logRounds = costs["ln"], Self.logRoundsRange.contains(logRounds), let blockSize = costs["r"],
            blockSize == 8,
            let parallelism = costs["p"], (1...4).contains(parallelism), let salt = Self.bytes(parts[3]),
            salt.count >= 8,
            let key = Self.bytes(parts[4]), key.count == Self.keyBytes
        else { return nil }
        self.logRounds = logRounds
        self.blockSize = blockSize
        self.parallelism = parallelism
        self.salt = salt
        self.key = key
    }

    /// Whether the hash was made of this password. Takes as long as hashing it today, also for a hash of fewer passes:
    /// a quicker refusal would reveal that the user exists.
    package func matches(_ password: String) -> Bool {
        guard let found = Self.derive(password, salt, logRounds, blockSize, parallelism) else { return false }
        if parallelism < Self.parallelism {
            _ = Self.derive(password, salt, logRounds, blockSize, Self.parallelism - parallelism)
        }
        return ConstantTime.areEqual(found, key)
    }

    private static func derive(_ password: String, _ salt: [UInt8], _ logRounds: Int, _ r: Int, _ p: Int) -> [UInt8]? {
        guard (1...passwordBytesMax).contains(password.utf8.count) else { return nil }
        var key = [UInt8](repeating: 0, count: keyBytes)
        let isDerived = EVP_PBE_scrypt(
            password, password.utf8.count, salt, salt.count, 1 << logRounds, UInt64(r), UInt64(p), memoryBytesMax, &key,
            key.count)
        return isDerived == 1 ? key : nil
    }

    private static func bytes(_ text: Substring) -> [UInt8]? { Data(unpaddedBase64: text).map(Array.init) }
}

extension PasswordHash: CustomStringConvertible {
    /// The text to keep in a configuration.
    package var description: String {
        func text(_ bytes: [UInt8]) -> String { Data(bytes).base64EncodedString(options: .omitPaddingCharacter) }
        return "$scrypt$ln=\(logRounds),r=\(blockSize),p=\(parallelism)$\(text(salt))$\(text(key))"
    }
}

/// Somebody who may sign in.
package struct GatewayUser: Sendable, Hashable {
    /// The name to sign in with.
    package let name: String
    /// What they may.
    package let role: AccessRole
    /// See ``Identity/grants``.
    package let grants: Grants?
    /// Their password's hash.
    package let password: PasswordHash
    /// Since when they have it, in milliseconds since 1970. Sessions from before have ended.
    package let sinceMs: UInt64
    /// Identifies a password from the settings, which has no date, and another salt at each gateway. It never leaves the process.
    private var settingDigest: [UInt8]?

    /// Grants take the place of the role.
    package init(name: String, role: AccessRole, grants: Grants? = nil, password: PasswordHash, sinceMs: UInt64 = 0) {
        self.name = name
        self.role = grants == nil ? role : .open
        self.grants = grants
        self.password = password
        self.sinceMs = sinceMs
    }

    /// The administrator of a gateway's settings. Throws for a weak password.
    package static func administrator(_ name: String, password: String) throws(AccountError) -> GatewayUser {
        var user = GatewayUser(name: name, role: .admin, password: try Accounts.hash(password, of: name))
        user.settingDigest = Digests.hmacSHA256(Array(password.utf8), key: Array("stormo admin password".utf8))
        return user
    }

    package var identity: Identity { Identity(name: name, role: role, grants: grants) }

    /// The `sinceMs` of the next password. It is later than the present one's, whatever the clock says.
    func nextSinceMs(nowMs: UInt64) -> UInt64 { max(nowMs, sinceMs + 1) }

    /// Binds a session to a password from the settings; nil for a stored user. Without the signing key it cannot confirm a guess.
    func passwordTag(key: [UInt8]) -> String? {
        settingDigest.map { Base64URL.encode(Digests.hmacSHA256($0, key: key)) }
    }
}
