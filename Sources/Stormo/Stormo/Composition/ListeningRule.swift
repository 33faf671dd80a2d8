import CommandKit
import Settings
import Wire
import WireTransport

/// Where a process may listen: beyond this host only by TLS, unless somebody has said that the network is safe.
struct ListeningRule {
    private let credentials: Credentials
    private let isInsecureAllowed: Bool

    init(_ settings: ResolvedSettings, _ credentials: Credentials) throws(ConfigurationError) {
        self.credentials = credentials
        isInsecureAllowed = try settings.value(CommonSettings.insecure)
    }

    /// The credentials by which to encrypt what is served there; nil when it goes without. Throws when the process must not
    /// listen there, with what to do.
    @discardableResult
    func check(_ address: HostPort, needsSecret: Bool = false) throws(ConfigurationError) -> Credentials? {
        guard !address.isLoopback else { return nil }
        let contents = credentials.current
        guard !needsSecret || contents.hasSecret else {
            throw .refused(
                "listening on \(address) needs a cluster secret, since other machines can reach it: give --secret-file FILE or "
                    + "STORMO_SECRET (make one with: openssl rand -hex 32), or listen on 127.0.0.1")
        }
        if contents.tls != nil { return credentials }
        guard isInsecureAllowed else {
            throw .refused(
                "listening on \(address) without TLS would show keys, values and passwords to the network: make certificates "
                    + "with 'stormo cert init' and 'stormo cert node NAME HOST', and give --tls DIRECTORY; or give --insecure where "
                    + "nobody else sees the traffic")
        }
        return nil
    }
}
