package import StormoClient
import Wire

extension Accounts {
    /// Release 0.1.0 refuses accounts with grants, and its commands erase them.
    private static let grantsFormat = StoredFormat("grants", feature: .secondRelease, roles: [.gateway])

    /// Gateways before 0.4.0 ignore access keys, and their commands erase them.
    package static let accessKeysFormat = StoredFormat("access keys", feature: .fourthRelease, roles: [.gateway])

    /// Gateways before 0.5.0 ignore these, and their commands erase them.
    private static let verbsFormat = StoredFormat(
        "grants to publish, view or manage", feature: .fifthRelease, roles: [.gateway])
    private static let overlapsFormat = StoredFormat("overlaps of tokens", feature: .fifthRelease, roles: [.gateway])

    /// Gateways before 0.6.0 accept only a token's newest overlap, and their commands erase the others.
    private static let severalOverlapsFormat = StoredFormat(
        "several overlaps of one token", feature: .sixthRelease, roles: [.gateway])

    /// The formats of later releases that the document uses.
    private var formats: Set<StoredFormat> {
        let grants = users.compactMap(\.grants) + tokens.compactMap(\.identity.grants)
        var formats: Set<StoredFormat> = grants.isEmpty ? [] : [Self.grantsFormat]
        if grants.contains(where: { $0.all.contains { $0.verb.kinds != nil } }) { formats.insert(Self.verbsFormat) }
        if tokens.contains(where: { !$0.previous.isEmpty }) { formats.insert(Self.overlapsFormat) }
        if tokens.contains(where: { $0.previous.count > 1 }) { formats.insert(Self.severalOverlapsFormat) }
        return formats
    }

    /// Changes the accounts, and refuses a format's first use while a gateway is too old for it. `change` may run several times.
    package static func changeInUpgradeOrder<Value>(
        in client: StormoClient, _ change: (inout Accounts) throws(AccountError) -> Value
    ) async throws -> Value {
        var permitted: Set<StoredFormat> = []
        while true {
            var wanted: Set<StoredFormat> = []
            let value = try await Self.change(in: client) { accounts throws(AccountError) -> Value? in
                var changed = accounts
                let value = try change(&changed)
                wanted = changed.formats.subtracting(accounts.formats).subtracting(permitted)
                guard wanted.isEmpty else { return nil }
                accounts = changed
                return value
            }
            if let value {
                do throws(ClientError) { try await CopiedKey(key).updateCopies(in: client) } catch {
                    throw ClientError.outcomeUnknown(
                        "the change is stored, but a gateway that starts during an outage may miss it: \(error)")
                }
                return value
            }
            for format in wanted.sorted(by: { $0.name < $1.name }) { try await client.require(format) }
            permitted.formUnion(wanted)
        }
    }
}
