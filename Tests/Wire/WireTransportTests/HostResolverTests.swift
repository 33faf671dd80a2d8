import Glibc
import NIOCore
import Synchronization
import TestKit
import Testing
import Wire

@testable import WireTransport

/// A resolver whose answers a test sets. A name without an answer hangs until it gets one, or the test ends.
private final class ScriptedDNS: Sendable {
    typealias Answer = Result<[String], LookupFailure>

    private let state = Mutex((answers: [String: Answer](), lookups: [String](), isOver: false))

    var lookups: [String] { state.withLock { $0.lookups } }

    func set(_ host: String, _ answer: Answer?) { state.withLock { $0.answers[host] = answer } }

    func end() { state.withLock { $0.isOver = true } }

    func makeResolver() -> HostResolver {
        HostResolver { host in
            self.state.withLock { $0.lookups.append(host) }
            while true {
                if let answer = self.state.withLock({ $0.isOver ? .success([]) : $0.answers[host] }) {
                    return answer.map { $0.compactMap { try? SocketAddress(ipAddress: $0, port: 0) } }
                }
                usleep(5_000)
            }
        }
    }
}

@Suite struct HostResolverTests {
    private let dns = ScriptedDNS()
    private let peer = TestPeer()

    /// Returns why no connection came about; nil when one did.
    private func connect(to address: String, by resolver: HostResolver, timeoutMs: Int64 = 20_000) async -> String? {
        var configuration = settings("client", role: .agent)
        configuration.resolver = resolver
        configuration.lookupTimeoutMs = timeoutMs
        do {
            _ = try await Connector.connect(
                to: address, purpose: .client, configuration: configuration, delegate: peer, eventLoop: testLoop
            ).get()
            return nil
        } catch { return "\(error)" }
    }

    @Test func aHangingLookupDelaysOnlyItsOwnHost() async throws {
        defer { dns.end() }
        let resolver = dns.makeResolver()
        let listener = try await listen(TestPeer())
        let port = listener.port
        for _ in 0..<3 {
            let failure = await connect(to: "n1:\(port)", by: resolver, timeoutMs: 20)
            #expect(failure == "n1:\(port): cannot connect: the DNS lookup of 'n1' got no answer within 20 ms")
        }
        // Nothing listens on the first address.
        dns.set("n2", .success(["::1", "127.0.0.1"]))
        #expect(await connect(to: "n2:\(port)", by: resolver) == nil)
        await eventually("all attempts have shared one lookup") { dns.lookups.sorted() == ["n1", "n2"] }
        #expect(
            peer.state.withLock { $0.lookupFailures } == [
                "cannot connect to n1:\(port): the DNS lookup of 'n1' got no answer within 20 ms"
            ])
        dns.set("n1", .success(["127.0.0.1"]))
        #expect(await connect(to: "n1:\(port)", by: resolver) == nil)
        await listener.close()
    }

    @Test func theLastAddressServesWhileDNSIsDownButNotOnceTheNameIsGone() async throws {
        defer { dns.end() }
        let resolver = dns.makeResolver()
        let listener = try await listen(TestPeer())
        let address = "n1:\(listener.port)"
        dns.set("n1", .success(["127.0.0.1"]))
        #expect(await connect(to: address, by: resolver) == nil)
        dns.set("n1", nil)
        #expect(await connect(to: address, by: resolver, timeoutMs: 20) == nil)
        #expect(peer.state.withLock { $0.lookupFailures.first }?.hasPrefix("using the last known address") == true)
        dns.set("n1", .failure(LookupFailure(host: "n1", cause: .unknownName)))
        #expect(await connect(to: address, by: resolver) == "\(address): cannot connect: DNS has no address for 'n1'")
        await listener.close()
    }

    @Test func aPrefetchedNameHasItsAddressesWithoutAConnection() async {
        defer { dns.end() }
        let resolver = dns.makeResolver()
        let name = HostPort(host: "n1", port: 7_400)
        dns.set("n1", .success(["127.0.0.1", "127.0.0.2"]))
        resolver.prefetch(HostPort(host: "127.0.0.1", port: 7_400))
        resolver.prefetch(name)
        await eventually("the addresses are known") { resolver.lastAddresses(of: name).count == 2 }
        #expect(dns.lookups == ["n1"])
    }

    @Test func runningLookupsAreBounded() async {
        defer { dns.end() }
        let resolver = dns.makeResolver()
        for index in 0..<HostResolver.lookupsMax { _ = resolver.subscribe(to: "host\(index)") { _ in } }
        let failure = await connect(to: "more:1", by: resolver)
        #expect(failure?.hasSuffix("of 'more' failed: 128 other lookups have not been answered yet") == true)
    }

    @Test func aListenerWhoseNameHangsSaysSo() async {
        defer { dns.end() }
        var configuration = settings("n1")
        configuration.resolver = dns.makeResolver()
        configuration.listenLookupTimeoutMs = 20
        await #expect(
            throws: TransportError.cannotListen("n1:0", reason: "the DNS lookup of 'n1' got no answer within 20 ms")
        ) {
            try await Listener.bind(
                host: "n1", port: 0, configuration: configuration, delegate: peer, eventLoop: testLoop)
        }
    }
}
