import HTTPTypes
import NIOCore
import Wire

/// For whom proxies say that they have passed a request on (`X-Forwarded-For`: a list to which each proxy adds its own peer).
struct Forwarding: Sendable {
    private let passed: [String]
    private let trusted: Set<String>

    /// - Parameter trusted: the addresses of proxies that are believed.
    init(_ headers: HTTPFields, trusted: Set<String>) {
        passed = Self.addresses(headers)
        self.trusted = trusted
    }

    /// Whether proxies name nobody beyond this host: what people on this host may do is not for those whom a proxy on it lets in.
    static func isLocal(_ headers: HTTPFields) -> Bool {
        addresses(headers).allSatisfy(LoopbackHosts.isLoopback)
    }

    private static func addresses(_ headers: HTTPFields) -> [String] {
        headers.value(of: .forwardedFor)?.split(separator: ",").map { address($0.trimmingSpaces) } ?? []
    }

    /// An address as this gateway writes it: some proxies add the port, and IPv6 has many ways to write one.
    private static func address(_ text: String) -> String {
        let hasPort = text.hasPrefix("[") || text.filter { $0 == ":" }.count == 1
        let name = hasPort ? LoopbackHosts.hostName(text) : text
        guard let known = (try? SocketAddress(ipAddress: name, port: 0))?.ipAddress else { return text }
        let mapped = "::ffff:"
        return known.hasPrefix(mapped) && known.contains(".") ? String(known.dropFirst(mapped.count)) : known
    }

    /// The key under which an address is rate limited: an IPv4 address itself, an IPv6 address by its /64 prefix, which is the least that
    /// one site is assigned (RFC 6177).
    static func network(of address: String) -> String {
        guard case .v6(let known)? = try? SocketAddress(ipAddress: address, port: 0) else { return address }
        // Behind family, port and flow in the structure that the system has for it (RFC 3493).
        let network = withUnsafeBytes(of: known.address) { $0.loadUnaligned(fromByteOffset: 8, as: UInt64.self) }
        return "\(Hex.fixed(UInt64(bigEndian: network)))::/64"
    }

    /// Whom the request comes from: the last address in the chain that is not a trusted proxy's. What stands before it is only what
    /// that caller says.
    func origin(behind peer: String) -> String {
        guard trusted.contains(peer) else { return peer }
        return passed.last { !trusted.contains($0) } ?? peer
    }
}
