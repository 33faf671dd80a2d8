package import StormoClient
import Wire

extension Accounts {
    /// Changes the accounts, and then their copies. `change` may run several times.
    package static func changeWithCopies<Value>(
        in client: StormoClient, _ change: (inout Accounts) throws(AccountError) -> Value
    ) async throws -> Value {
        let value = try await Self.change(in: client, change)
        do throws(ClientError) { try await CopiedKey(key).updateCopies(in: client) } catch {
            throw ClientError.outcomeUnknown(
                "the change is stored, but a gateway that starts during an outage may miss it: \(error)")
        }
        guard client.cluster?.isSeenAlone != true else {
            throw ClientError.outcomeUnknown(
                "the change is stored, but at most half of the nodes are within reach, so the gateways of the others may miss it"
            )
        }
        return value
    }
}
