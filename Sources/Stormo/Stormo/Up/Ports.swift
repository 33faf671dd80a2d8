import Glibc

/// Who has a port that `stormo up` wants for a child.
enum PortHolder: Sendable, Hashable, CustomStringConvertible {
    /// A `stormo up` that runs, this one included; its child need not listen at the moment.
    case up
    /// A program that listens there.
    case program(port: Int)

    /// As in "is taken by …".
    var description: String {
        switch self {
        case .up: "another `stormo up`"
        case .program(let port): "another program (`ss -ltnp sport = :\(port)` shows it)"
        }
    }
}

/// TCP ports of this machine's loopback address.
enum Ports {
    /// The last port that is taken unasked: above it the system takes ports for outgoing connections.
    static let last = 32_767

    /// Reserves a port for a child, against every other `stormo up`, for as long as this process lives. Gives nil, or who
    /// has it.
    ///
    /// A child's port is free while the child starts or starts again, and no other `up` must take it then. So a port is also
    /// a name among the kernel's abstract sockets, which one process at a time can have, and which ends with it however it
    /// ends.
    static func reserve(_ port: Int) -> PortHolder? {
        guard let name = ReservedName(port: port) else { return .up }
        guard isFree(port) else {
            name.giveBack()
            return .program(port: port)
        }
        return nil
    }

    /// Whether a server could listen there now.
    static func isFree(_ port: Int) -> Bool {
        withSocket { descriptor in
            var yes: Int32 = 1
            // As servers do: the waiting remains of closed connections do not count.
            setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &yes, socklen_t(MemoryLayout<Int32>.size))
            return call(descriptor, port, SocketCalls.bind) == 0 && listen(descriptor, 1) == 0
        }
    }

    /// Whether a server answers there.
    static func answers(_ port: Int) -> Bool {
        withSocket { call($0, port, SocketCalls.connect) == 0 }
    }

    private static func withSocket(_ body: (Int32) -> Bool) -> Bool {
        let descriptor = SocketCalls.socket(AF_INET)
        guard descriptor >= 0 else { return false }
        defer { close(descriptor) }
        return body(descriptor)
    }

    private static func call(_ descriptor: Int32, _ port: Int, _ function: SocketCalls.OfAddress) -> Int32 {
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_port = UInt16(port).bigEndian
        address.sin_addr.s_addr = UInt32(0x7F00_0001).bigEndian
        return SocketCalls.call(function, descriptor, &address, bytes: MemoryLayout<sockaddr_in>.size)
    }
}

/// The name under which a port is reserved.
private struct ReservedName {
    /// Held open for as long as the name is to be kept; -1 where the system gives no such names, and nothing is reserved.
    private let descriptor: Int32

    /// Takes the name; nil when somebody has it.
    init?(port: Int) {
        descriptor = SocketCalls.socket(AF_UNIX)
        guard descriptor >= 0 else { return }
        // A zero in front makes it a name of its own rather than a file's.
        let name = [0] + Array("stormo up \(port)".utf8)
        var address = sockaddr_un()
        address.sun_family = sa_family_t(AF_UNIX)
        withUnsafeMutableBytes(of: &address.sun_path) { $0.copyBytes(from: name) }
        let bytes = MemoryLayout<sa_family_t>.size + name.count
        guard SocketCalls.call(SocketCalls.bind, descriptor, &address, bytes: bytes) == 0 || errno != EADDRINUSE else {
            close(descriptor)
            return nil
        }
    }

    func giveBack() { if descriptor >= 0 { close(descriptor) } }
}

/// The system's calls, in the form in which Swift can hand them on.
private enum SocketCalls {
    typealias OfAddress = (Int32, UnsafePointer<sockaddr>, socklen_t) -> Int32

    static func socket(_ family: Int32) -> Int32 {
        Glibc.socket(family, Int32(SOCK_STREAM.rawValue) | Int32(SOCK_CLOEXEC.rawValue), 0)
    }

    static func bind(_ descriptor: Int32, _ address: UnsafePointer<sockaddr>, _ length: socklen_t) -> Int32 {
        Glibc.bind(descriptor, address, length)
    }

    static func connect(_ descriptor: Int32, _ address: UnsafePointer<sockaddr>, _ length: socklen_t) -> Int32 {
        Glibc.connect(descriptor, address, length)
    }

    static func call<Address>(
        _ function: OfAddress, _ descriptor: Int32, _ address: inout Address, bytes: Int
    ) -> Int32 {
        withUnsafePointer(to: &address) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) { function(descriptor, $0, socklen_t(bytes)) }
        }
    }
}
