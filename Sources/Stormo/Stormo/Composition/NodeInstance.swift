import Settings
import Wire

/// One of the nodes that share a host and a configuration file. Its number yields its name, ports and data directory; the
/// first node takes them as they are configured.
struct NodeInstance {
    private let number: Int

    init(_ settings: ResolvedSettings) throws(ConfigurationError) {
        number = try settings.value(NodeSettings.instance)
    }

    func name(onHost host: String) throws(ConfigurationError) -> String {
        guard number > 1 else { return host }
        let name = "\(host)@\(number)"
        guard NodeName(host).number == nil else {
            throw .refused("node.name '\(host)' has a number already: with node.instance, give the host's name alone")
        }
        guard name.utf8.count <= WireLimits.nameBytesMax else {
            throw .refused("node.name with '@\(number)' is longer than \(WireLimits.nameBytesMax) bytes: shorten it")
        }
        return name
    }

    /// Port 0, which asks for any free port, stays.
    func address(_ first: HostPort) throws(ConfigurationError) -> HostPort {
        let port = first.port == 0 ? 0 : first.port + number - 1
        guard port <= Int(UInt16.max) else {
            throw .refused("node.instance \(number) turns \(first) into port \(port): configure a lower port")
        }
        return HostPort(host: first.host, port: port)
    }

    /// Returns a sibling of the first node's directory, so that each can be a mount point.
    func directory(_ first: String) -> String {
        guard number > 1 else { return first }
        var path = first
        while path.count > 1, path.hasSuffix("/") { path.removeLast() }
        return "\(path)-\(number)"
    }
}
