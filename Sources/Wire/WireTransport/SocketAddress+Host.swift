import Glibc
package import NIOCore

extension SocketAddress {
    /// Whether the IP address belongs to this host. No packet is sent.
    ///
    /// It binds a socket, because `getifaddrs` needs netlink, which the systemd units forbid. It connects the socket too,
    /// because `ip_nonlocal_bind` lets any IPv4 address be bound.
    package var isOfThisHost: Bool {
        var address = self
        address.port = 0
        let descriptor = Glibc.socket(
            address.protocol.rawValue, Int32(SOCK_DGRAM.rawValue) | Int32(SOCK_CLOEXEC.rawValue), 0)
        guard descriptor >= 0 else { return false }
        defer { _ = Glibc.close(descriptor) }
        return address.withSockAddr { pointer, size in
            let length = socklen_t(size)
            return Glibc.bind(descriptor, pointer, length) == 0 && Glibc.connect(descriptor, pointer, length) == 0
        }
    }
}
