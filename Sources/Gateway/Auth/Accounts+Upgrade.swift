package import StormoClient
import Wire

extension Accounts {
    /// Release 0.1.0 refuses accounts with grants, and its commands erase them.
    private static let grantsFormat = StoredFormat("grants", feature: .secondRelease, roles: [.gateway])

    /// Gateways before 0.4.0 ignore access keys, and their commands erase them.
    package static let accessKeysFormat = StoredFormat("access keys", feature: .fourthRelease, roles: [.gateway])

    private var hasGrants: Bool {
        users.contains { $0.grants != nil } || tokens.contains { $0.identity.grants != nil }
    }

    /// Changes the accounts, and refuses the cluster's first grants while a gateway is too old for them. `change` may run several times.
    package static func changeInUpgradeOrder<Value>(
        in client: StormoClient, _ change: (inout Accounts) throws(AccountError) -> Value
    ) async throws -> Value {
        var refusal: ClientError?
        do { try await client.require(grantsFormat) } catch { refusal = error }
        let value = try await Self.change(in: client) { accounts throws(AccountError) -> Value? in
            var changed = accounts
            let value = try change(&changed)
            guard refusal == nil || accounts.hasGrants || !changed.hasGrants else { return nil }
            accounts = changed
            return value
        }
        guard let value else { throw refusal ?? ClientError.closed }
        return value
    }
}
