import NIOCore
import Wire

/// Keeps a node from founding a cluster through a seed whose name has the addresses of several hosts.
///
/// Each of those hosts dials its own address first. So each would take itself for that seed, and found a cluster of its own.
struct OwnSeedCheck {
    /// The addresses by which each seed was refused. A later DNS record does not replace them, because the node's link to the seed
    /// still leads to itself.
    private var refused: [HostPort: [SocketAddress]] = [:]
    /// Why the node founds no cluster, as a sentence without its subject; nil if it may, or if it is no seed.
    private(set) var refusal: String?

    /// Checks the seeds that lead to this node. One seed that names only this host is enough to found a cluster.
    ///
    /// - Parameter resolve: returns the addresses of a seed that are known so far, with the seed's port.
    mutating func review(
        _ ownSeeds: [String], resolve: (HostPort) -> [SocketAddress], isOfThisHost: (SocketAddress) -> Bool
    ) {
        refusal = nil
        var first: String?
        for text in ownSeeds {
            guard let seed = HostPort(parsing: text) else { return }
            let addresses = refused[seed] ?? resolve(seed)
            guard let hosts = Self.severalHosts(among: addresses, isOfThisHost: isOfThisHost) else { return }
            refused[seed] = addresses
            if first == nil { first = Self.advice(on: seed, hosts: hosts) }
        }
        refusal = first
    }

    /// Returns the IP addresses of a family that has several, unless all of them belong to this host.
    ///
    /// One address of each family counts as one host even if it is on no interface here, as with address translation.
    private static func severalHosts(among addresses: [SocketAddress], isOfThisHost: (SocketAddress) -> Bool)
        -> [String]?
    {
        for family in [NIOBSDSocket.ProtocolFamily.inet, NIOBSDSocket.ProtocolFamily.inet6] {
            let found = addresses.filter { $0.protocol == family }
            let hosts = Set(found.compactMap { $0.ipAddress })
            if hosts.count > 1, !found.allSatisfy(isOfThisHost) { return hosts.sorted() }
        }
        return nil
    }

    private static func advice(on seed: HostPort, hosts: [String]) -> String {
        let seeds = hosts.map { HostPort(host: $0, port: seed.port).description }.joined(separator: ",")
        return
            "founds no cluster, because its seed \(seed) has the addresses of several hosts and each would found its own: "
            + "restart the nodes with one seed for each (--seeds \(seeds) --bootstrap-expect \(hosts.count)), "
            + "and let each advertise its own"
    }
}
