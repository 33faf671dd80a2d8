import NIOCore
import Testing
import WireTransport

@Suite struct OwnAddressTests {
    @Test func `loopback addresses belong to this host, even if their port is taken`() async throws {
        let listener = try await listen(TestPeer())
        let first = try SocketAddress(ipAddress: "127.0.0.1", port: listener.port)
        let other = try SocketAddress(ipAddress: "127.0.1.1", port: listener.port)
        #expect(first.isOfThisHost && other.isOfThisHost)
        await listener.close()
    }

    @Test func `an address that is reserved for documentation does not belong to this host`() throws {
        let address = try SocketAddress(ipAddress: "203.0.113.77", port: 7_400)
        #expect(!address.isOfThisHost)
    }
}
