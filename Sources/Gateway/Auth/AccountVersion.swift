import Wire

// An account's version is computed from its content, so it also changes when a command writes the account.

extension GatewayUser {
    var version: String { identity.version(secretSinceMs: sinceMs) }
}

extension Accounts.Token {
    var version: String { identity.version(secretSinceMs: createdMs) }
}

extension Identity {
    fileprivate func version(secretSinceMs: UInt64) -> String {
        Hex.fixed(XXH64.hash(Array("\(roleName) \(grants?.digest ?? 0) \(secretSinceMs)".utf8)))
    }
}
