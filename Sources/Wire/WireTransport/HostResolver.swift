import Glibc
package import NIOCore
import Synchronization
package import Wire

/// Resolves host names so that a lookup that hangs delays only connections to that host.
///
/// `getaddrinfo` blocks and cannot be cancelled. Each name therefore gets a thread of its own, which all callers of that name
/// share, and a caller that stops waiting leaves the thread running.
package final class HostResolver: Sendable {
    /// Returns the addresses of a host, with any port. It may block for as long as it likes.
    package typealias Lookup = @Sendable (_ host: String) -> Result<[SocketAddress], LookupFailure>
    typealias Completion = @Sendable (Result<[SocketAddress], LookupFailure>) -> Void

    /// The resolver of the operating system: `/etc/hosts`, then DNS.
    package static let system = HostResolver(lookup: systemLookup)

    /// Lookups that run at a time: twice the members of the largest ring.
    static let lookupsMax = 2 * WireLimits.ringMembersMax
    /// Hosts whose last addresses are remembered; beyond it, all are forgotten.
    private static let hostsMax = 1_024
    /// How often the failures of one host are logged, in milliseconds.
    private static let reportMs: UInt64 = 60_000

    private struct History {
        var addresses: [SocketAddress] = []
        var reportedAtMs: UInt64?
    }

    private struct State {
        /// The callers that wait, by host and ticket. A host has an entry while its thread runs.
        var running: [String: [UInt64: Completion]] = [:]
        var histories: [String: History] = [:]
        var lastTicket: UInt64 = 0

        mutating func update(_ host: String, _ change: (inout History) -> Void) {
            if histories[host] == nil, histories.count >= HostResolver.hostsMax { histories = [:] }
            change(&histories[host, default: History()])
        }
    }

    private let lookup: Lookup
    private let state = Mutex(State())

    package init(lookup: @escaping Lookup) { self.lookup = lookup }

    /// Returns at least one address, or throws a `LookupFailure` after `timeoutMs` at the latest.
    package func addresses(
        of target: HostPort, timeoutMs: Int64, on eventLoop: any EventLoop
    ) async throws(LookupFailure) -> [SocketAddress] {
        let result: Result<[SocketAddress], LookupFailure> = await withCheckedContinuation { continuation in
            eventLoop.execute {
                HostLookup(target, by: self, on: eventLoop).start(timeoutMs: timeoutMs) {
                    continuation.resume(returning: $0)
                }
            }
        }
        return try result.get()
    }

    /// Joins the running lookup of a host, or starts one. `completion` runs under the resolver's lock, so it never runs after
    /// `unsubscribe` has returned, and it must not call the resolver.
    func subscribe(to host: String, _ completion: @escaping Completion) -> UInt64 {
        state.withLock { state in
            state.lastTicket += 1
            if state.running[host] == nil, let problem = startLookup(of: host, running: state.running.count) {
                completion(.failure(LookupFailure(host: host, cause: .resolverFailed(problem))))
            } else {
                state.running[host, default: [:]][state.lastTicket] = completion
            }
            return state.lastTicket
        }
    }

    func unsubscribe(_ ticket: UInt64, from host: String) { state.withLock { $0.running[host]?[ticket] = nil } }

    /// Starts a lookup without waiting for it. Its result appears in `lastAddresses`. An IP address is not looked up.
    package func prefetch(_ target: HostPort) {
        guard (try? SocketAddress(ipAddress: target.host, port: target.port)) == nil else { return }
        _ = subscribe(to: target.host) { _ in }
    }

    /// The addresses of the last lookup that DNS answered; empty when there was none, or the name has since become unknown.
    package func lastAddresses(of target: HostPort) -> [SocketAddress] {
        state.withLock { $0.histories[target.host]?.addresses ?? [] }.withPort(target.port)
    }

    /// Returns true once a minute for each host, however many links to it fail.
    func claimReport(for host: String) -> Bool {
        let nowMs = SystemClock.monotonicMs
        return state.withLock { state in
            if let last = state.histories[host]?.reportedAtMs, nowMs < last + Self.reportMs { return false }
            state.update(host) { $0.reportedAtMs = nowMs }
            return true
        }
    }

    /// Returns why the lookup could not start; nil when it has started.
    private func startLookup(of host: String, running: Int) -> String? {
        guard running < Self.lookupsMax else { return "\(running) other lookups have not been answered yet" }
        let code = DetachedThread.start { self.finish(host, self.lookup(host)) }
        return code == 0 ? nil : "no thread can be started: \(String(cString: strerror(code)))"
    }

    private func finish(_ host: String, _ result: Result<[SocketAddress], LookupFailure>) {
        let result = result.flatMap { $0.isEmpty ? .failure(.init(host: host, cause: .unknownName)) : .success($0) }
        state.withLock { state in
            switch result {
            case .success(let addresses): state.update(host) { $0.addresses = addresses }
            case .failure(let failure): if failure.cause == .unknownName { state.histories[host]?.addresses = [] }
            }
            for completion in (state.running.removeValue(forKey: host) ?? [:]).values { completion(result) }
        }
    }

    @Sendable private static func systemLookup(_ host: String) -> Result<[SocketAddress], LookupFailure> {
        var hints = addrinfo()
        hints.ai_socktype = Int32(SOCK_STREAM.rawValue)
        var list: UnsafeMutablePointer<addrinfo>?
        let code = getaddrinfo(host, nil, &hints, &list)
        guard code == 0, let list else {
            if code == EAI_NONAME { return .failure(LookupFailure(host: host, cause: .unknownName)) }
            let reason = code == EAI_SYSTEM ? String(cString: strerror(errno)) : String(cString: gai_strerror(code))
            return .failure(LookupFailure(host: host, cause: .resolverFailed(reason)))
        }
        defer { freeaddrinfo(list) }
        return .success(
            sequence(first: list, next: \.pointee.ai_next).compactMap { entry in
                guard let bytes = UnsafeRawPointer(entry.pointee.ai_addr) else { return nil }
                switch entry.pointee.ai_family {
                case AF_INET: return SocketAddress(bytes.load(as: sockaddr_in.self), host: host)
                case AF_INET6: return SocketAddress(bytes.load(as: sockaddr_in6.self), host: host)
                default: return nil
                }
            })
    }
}

extension [SocketAddress] {
    func withPort(_ port: Int) -> [SocketAddress] {
        map { address in
            var address = address
            address.port = port
            return address
        }
    }
}

/// A thread outside of all pools, so that blocking it takes nothing from other work.
private final class DetachedThread {
    private let body: @Sendable () -> Void

    private init(_ body: @escaping @Sendable () -> Void) { self.body = body }

    /// Returns 0, or the number of the system's error.
    static func start(_ body: @escaping @Sendable () -> Void) -> Int32 {
        let argument = Unmanaged.passRetained(DetachedThread(body))
        var thread = pthread_t()
        let code = pthread_create(
            &thread, nil,
            { pointer in
                if let pointer { Unmanaged<DetachedThread>.fromOpaque(pointer).takeRetainedValue().body() }
                return nil
            }, argument.toOpaque())
        if code == 0 { pthread_detach(thread) } else { argument.release() }
        return code
    }
}
