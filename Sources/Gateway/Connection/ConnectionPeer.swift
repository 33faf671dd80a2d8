import CSocketOwner
import Glibc
import HTTPTypes
import NIOCore
import Synchronization

/// The other end of a connection, whose owner is looked up at the first request that needs it.
final class ConnectionPeer: Sendable {
    private let ends: (source: SocketAddress, destination: SocketAddress)?
    private let knownOwnership = Mutex<Bool?>(nil)

    init(from source: SocketAddress?, to destination: SocketAddress?) {
        ends = source.flatMap { source in destination.map { (source, $0) } }
    }

    /// The client of the balancer of `stormo up`, which sends `SOURCE PORT DESTINATION PORT`. Nil without that header.
    static func forwarded(by headers: HTTPFields) -> ConnectionPeer? {
        guard let words = headers.value(of: .forwardedSocket)?.split(separator: " ") else { return nil }
        func address(at index: Int) -> SocketAddress? {
            guard words.count == 4, let port = UInt16(words[index + 1]) else { return nil }
            return try? SocketAddress(ipAddress: String(words[index]), port: Int(port))
        }
        return ConnectionPeer(from: address(at: 0), to: address(at: 2))
    }

    /// Whether its socket belongs to the system user who runs this process, and who can read the cluster's secret anyway.
    var isOwnUser: Bool {
        knownOwnership.withLock { known in
            if let known { return known }
            guard let (source, destination) = ends, source.protocol == destination.protocol else { return false }
            let owner = source.withSockAddr { source, _ in
                destination.withSockAddr { destination, _ in stormo_socket_owner(source, destination) }
            }
            if owner >= 0 { known = owner == Int(geteuid()) }
            return known == true
        }
    }
}
