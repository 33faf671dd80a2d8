import HTTPTypes
import Testing

@testable import Gateway

struct ForwardingTests {
    @Test(arguments: [
        ("10.0.0.1", "", "10.0.0.1"),
        ("10.0.0.1", "192.0.2.7", "192.0.2.7"),
        // What stands in front is the caller's own word.
        ("10.0.0.1", "1.2.3.4, 192.0.2.7, 10.0.0.2", "192.0.2.7"),
        ("10.0.0.1", "10.0.0.2", "10.0.0.1"),
        // Some proxies add the port, and an address may be written in many ways.
        ("10.0.0.1", "192.0.2.7:4711", "192.0.2.7"),
        ("10.0.0.1", "[2001:DB8::1]:4711", "2001:db8::1"),
        ("10.0.0.1", "2001:db8:0:0::1", "2001:db8::1"),
        ("10.0.0.1", "::ffff:192.0.2.7", "192.0.2.7"),
        ("10.0.0.1", "unknown", "unknown"),
        // Nobody else is believed.
        ("192.0.2.9", "192.0.2.7", "192.0.2.9"),
    ])
    func theLastAddressThatIsNoProxysIsTheCallers(peer: String, passed: String, origin: String) {
        var headers = HTTPFields()
        if !passed.isEmpty { headers[.forwardedFor] = passed }
        #expect(Forwarding(headers, trusted: ["10.0.0.1", "10.0.0.2"]).origin(behind: peer) == origin)
    }

    @Test func allAddressesOfOneIPv6NetworkCountAsOne() {
        #expect(Forwarding.network(of: "2001:db8:0:7::1") == Forwarding.network(of: "2001:db8::7:ffff:0:0:9"))
        #expect(Forwarding.network(of: "2001:db8:0:7::1") != Forwarding.network(of: "2001:db8:0:8::1"))
        #expect(Forwarding.network(of: "192.0.2.7") == "192.0.2.7")
        #expect(Forwarding.network(of: "unknown") == "unknown")
    }
}
