import Gateway
import StormoClient
import WireTransport

/// Makes the account with which a person signs in to a new cluster.
struct FirstAdministrator: Sendable {
    /// The name to sign in with.
    static let name = "admin"

    /// Known only here: the cluster keeps its hash.
    private let password = GeneratedPassword.make()

    /// Adds the account while the cluster has no user. Tries until the cluster has answered; the result is what people must
    /// see, nil when there were users.
    func make(in client: StormoClient) async throws -> String? {
        while true {
            do {
                let isMade = try await Accounts.change(in: client) { accounts throws(AccountError) in
                    // An answer may have been lost on the way: then the account is there already.
                    if let user = accounts.user(Self.name) { return user.password.matches(password) }
                    guard accounts.users.isEmpty else { return false }
                    try accounts.add(Self.name, role: .admin, password: password, nowMs: SystemClock.wallMs)
                    return true
                }
                return isMade ? "sign in as \(Self.name) with \(password), which is shown only now" : nil
            } catch is ClientError { try await Task.sleep(for: .milliseconds(500)) }
        }
    }
}
