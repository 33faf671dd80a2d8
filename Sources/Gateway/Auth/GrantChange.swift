/// An administrator's change to the grants of a token or user.
package enum GrantChange: Sendable {
    case add([Grant])
    /// Removing the last grant leaves an account that may do nothing. It never restores a role.
    case remove([Grant])
    /// Sets exactly these grants. It is the only change that takes an account's role away.
    case replace([Grant])

    func applied(to account: Identity) throws(AccountError) -> Grants {
        switch (self, account.grants?.all) {
        case (.replace(let grants), _): return Grants(grants)
        case (_, nil): throw .hasRole(account)
        case (.add(let grants), let present?): return Grants(present + grants)
        case (.remove(let grants), let present?):
            if let missing = grants.first(where: { !present.contains($0) }) { throw .lacksGrant(missing, account) }
            return Grants(present.filter { !grants.contains($0) })
        }
    }
}
