import Glibc
import Logging
import ServiceLifecycle
import Settings

/// Reports to the service manager that has started this process that it works: once when it is ready, and then as often as its
/// watchdog wants to hear it. The protocol is that of sd_notify(3): lines of text to a datagram socket.
struct ServiceManagerLink: Service {
    /// How often a process that starts is asked whether it is ready.
    private static let startingPause = Duration.milliseconds(50)
    /// A process that starts and answers may take as long as it needs: how often the manager is asked for more time, and how much.
    private static let extensionPause = Duration.seconds(10)
    private static let extensionUs = 60_000_000

    private let path: String
    private let watchdogPause: Duration?
    private let isWorking: @Sendable () async -> Bool

    /// Nil when no service manager wants to know. `isWorking` must not answer while the process hangs.
    init?(_ environment: [String: String], isWorking: @escaping @Sendable () async -> Bool) {
        guard let path = environment["NOTIFY_SOCKET"], path.hasPrefix("/") || path.hasPrefix("@") else { return nil }
        self.path = path
        self.isWorking = isWorking
        // The manager acts after twice this time.
        watchdogPause = environment["WATCHDOG_USEC"].flatMap { Int64($0) }.map { .microseconds(max(1_000, $0 / 2)) }
    }

    func run() async throws {
        do {
            try await cancelWhenGracefulShutdown {
                var extended = ContinuousClock.now
                while await !isWorking() {
                    if ContinuousClock.now - extended > Self.extensionPause {
                        send("EXTEND_TIMEOUT_USEC=\(Self.extensionUs)")
                        extended = .now
                    }
                    try await Task.sleep(for: Self.startingPause)
                }
                send("READY=1")
                while let watchdogPause {
                    if await isWorking() { send("WATCHDOG=1") }
                    try await Task.sleep(for: watchdogPause)
                }
                try await gracefulShutdown()
            }
        } catch is CancellationError {}
        send("STOPPING=1")
    }

    private func send(_ line: String) {
        var address = sockaddr_un()
        address.sun_family = sa_family_t(AF_UNIX)
        var bytes = Array(path.utf8)
        let room = MemoryLayout.size(ofValue: address.sun_path)
        guard bytes.count < room else { return }
        // A leading @ stands for the name of an abstract socket, which begins with a zero.
        if bytes[0] == UInt8(ascii: "@") { bytes[0] = 0 }
        withUnsafeMutableBytes(of: &address.sun_path) { $0.copyBytes(from: bytes) }
        let length = MemoryLayout<sa_family_t>.size + bytes.count
        let descriptor = socket(AF_UNIX, Int32(SOCK_DGRAM.rawValue) | Int32(SOCK_CLOEXEC.rawValue), 0)
        guard descriptor >= 0 else { return }
        defer { close(descriptor) }
        withUnsafePointer(to: &address) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) { address in
                _ = Array(line.utf8).withUnsafeBytes {
                    sendto(descriptor, $0.baseAddress, $0.count, Int32(MSG_NOSIGNAL), address, socklen_t(length))
                }
            }
        }
    }
}
