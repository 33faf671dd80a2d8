package import NIOCore
import NIOPosix
import Wire

/// One caller's bounded wait for the addresses of a host. Confined to its event loop.
final class HostLookup: @unchecked Sendable {
    typealias Outcome = Result<[SocketAddress], LookupFailure>

    let target: HostPort
    private let resolver: HostResolver
    private let eventLoop: any EventLoop
    private var ticket: UInt64?
    private var timer: Scheduled<Void>?
    private var completion: ((Outcome) -> Void)?

    init(_ target: HostPort, by resolver: HostResolver, on eventLoop: any EventLoop) {
        self.target = target
        self.resolver = resolver
        self.eventLoop = eventLoop
    }

    /// Whether the caller still waits.
    var isPending: Bool { completion != nil }

    /// Calls `completion` once, unless `cancel` comes first. An IP address completes within this call.
    func start(timeoutMs: Int64, _ completion: @escaping (Outcome) -> Void) {
        if let address = try? SocketAddress(ipAddress: target.host, port: target.port) {
            return completion(.success([address]))
        }
        self.completion = completion
        timer = eventLoop.scheduleTask(in: .milliseconds(timeoutMs)) {
            self.finish(.failure(LookupFailure(host: self.target.host, cause: .timedOut(milliseconds: timeoutMs))))
        }
        ticket = resolver.subscribe(to: target.host) { outcome in self.eventLoop.execute { self.finish(outcome) } }
    }

    /// Stops waiting. The event loop may shut down afterwards: the resolver's thread does not touch it any more.
    func cancel() {
        completion = nil
        timer?.cancel()
        timer = nil
        if let ticket { resolver.unsubscribe(ticket, from: target.host) }
        ticket = nil
    }

    private func finish(_ outcome: Outcome) {
        guard let completion else { return }
        cancel()
        completion(outcome.map { $0.withPort(target.port) })
    }
}

/// Hands addresses that are already known to SwiftNIO, which then tries IPv6 and IPv4 side by side (RFC 8305).
package struct KnownAddresses: Resolver, Sendable {
    private let addresses: [SocketAddress]
    private let eventLoop: any EventLoop

    package init(_ addresses: [SocketAddress], on eventLoop: any EventLoop) {
        self.addresses = addresses
        self.eventLoop = eventLoop
    }

    /// The IPv4 addresses.
    package func initiateAQuery(host: String, port: Int) -> EventLoopFuture<[SocketAddress]> {
        eventLoop.makeSucceededFuture(addresses.filter { $0.protocol == .inet })
    }

    /// The IPv6 addresses.
    package func initiateAAAAQuery(host: String, port: Int) -> EventLoopFuture<[SocketAddress]> {
        eventLoop.makeSucceededFuture(addresses.filter { $0.protocol == .inet6 })
    }

    /// Does nothing, since no query is ever outstanding.
    package func cancelQueries() {}
}
