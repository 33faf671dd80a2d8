/// The accounts as a gateway has read them, with a mark of use for each secret.
final class KnownAccounts: Sendable {
    let accounts: Accounts
    /// By the digest of the secret. Marks outlive a reading of the accounts.
    let uses: [[UInt8]: TokenUse]
    /// The same in the order of the tokens, so that a request hashes nothing.
    private let ordered: [(present: TokenUse?, previous: [TokenUse?])]

    init(_ accounts: Accounts, after earlier: KnownAccounts?) {
        var uses: [[UInt8]: TokenUse] = [:]
        for digest in accounts.tokens.map(\.digest) + accounts.tokens.flatMap(\.previous).map(\.digest) {
            uses[digest] = earlier?.uses[digest] ?? TokenUse(digest: digest)
        }
        ordered = accounts.tokens.map { token in (uses[token.digest], token.previous.map { uses[$0.digest] }) }
        self.accounts = accounts
        self.uses = uses
    }

    /// Whom a token stands for, if it is valid. It counts as a use.
    func identity(ofToken text: String, nowMs: UInt64) -> Identity? {
        guard let match = accounts.match(token: text, nowMs: nowMs) else { return nil }
        use(of: match)?.record()
        return accounts.tokens[match.index].identity
    }

    /// The same for an access key. The caller records the use once the signature holds.
    func holder(ofAccessKey id: String, nowMs: UInt64) -> (Identity, AccessKey, TokenUse?)? {
        guard let match = accounts.match(accessKey: id, nowMs: nowMs) else { return nil }
        let token = accounts.tokens[match.index]
        let key = if let index = match.previous { token.previous[index].accessKey } else { token.accessKey }
        return key.map { (token.identity, $0, use(of: match)) }
    }

    private func use(of match: Accounts.Match) -> TokenUse? {
        if let index = match.previous { ordered[match.index].previous[index] } else { ordered[match.index].present }
    }
}
