import NIOCore
import Testing
import Wire

@testable import NodeShell

@Suite struct OwnSeedCheckTests {
    private static let ownAddresses = ["10.0.0.1", "10.1.0.1", "fd00::1", "fd01::1", "127.0.0.1", "127.0.1.1", "::1"]
    private static let threeHosts = ["10.0.0.2", "10.0.0.1", "10.0.0.3"]

    /// Returns the refusal after a review with these DNS records.
    private func review(
        _ check: inout OwnSeedCheck, _ records: [String: [String]], seeds: [String] = ["nodes.lab:7400"],
        own: [String] = OwnSeedCheckTests.ownAddresses
    ) -> String? {
        func resolve(_ seed: HostPort) -> [SocketAddress] {
            (records[seed.host] ?? []).compactMap { try? SocketAddress(ipAddress: $0, port: seed.port) }
        }
        check.review(seeds, resolve: resolve, isOfThisHost: { own.contains($0.ipAddress ?? "") })
        return check.refusal
    }

    @Test func `a name of several hosts is refused with the seeds to write instead`() {
        var check = OwnSeedCheck()
        let refusal = review(&check, ["nodes.lab": Self.threeHosts + ["fd00::1"]]) ?? ""
        #expect(refusal.contains("its seed nodes.lab:7400 has the addresses of several hosts"))
        #expect(refusal.contains("--seeds 10.0.0.1:7400,10.0.0.2:7400,10.0.0.3:7400 --bootstrap-expect 3"))
    }

    @Test func `several hosts are found among IPv6 addresses too`() {
        var check = OwnSeedCheck()
        let refusal = review(&check, ["nodes.lab": ["fd00::1", "fd00::2"]]) ?? ""
        #expect(refusal.contains("--seeds [fd00::1]:7400,[fd00::2]:7400 --bootstrap-expect 2"))
    }

    @Test func `a name of one host is accepted`() {
        let records: [[String]] = [
            [], ["10.0.0.1"], ["127.0.0.1", "::1"], ["10.0.0.1", "fd00::1"], ["127.0.1.1", "10.0.0.1"],
            ["10.0.0.1", "10.1.0.1", "fd00::1", "fd01::1"],
            // These IPv4 addresses are translated, so they are on no interface.
            ["192.0.2.1"], ["192.0.2.1", "192.0.2.1"], ["192.0.2.1", "fd00::1"],
        ]
        for addresses in records {
            var check = OwnSeedCheck()
            let refusal = review(&check, ["nodes.lab": addresses])
            #expect(refusal == nil, "\(addresses)")
        }
    }

    @Test func `a node that only joins, or is also listed by itself, is not refused`() {
        var check = OwnSeedCheck()
        let records = ["nodes.lab": Self.threeHosts]
        let joining = review(&check, records, seeds: [])
        let listed = review(&check, records, seeds: ["nodes.lab:7400", "10.0.0.1:7400"])
        #expect(joining == nil && listed == nil)
    }

    @Test func `a name that resolves later is checked then, and a changed record does not lift the refusal`() {
        var check = OwnSeedCheck()
        let unresolved = review(&check, [:])
        let resolved = review(&check, ["nodes.lab": Self.threeHosts])
        let changed = review(&check, ["nodes.lab": ["10.0.0.2"]])
        #expect(unresolved == nil && resolved != nil && changed == resolved)
    }

    @Test func `an interface that comes up late lifts the refusal`() {
        var check = OwnSeedCheck()
        let records = ["nodes.lab": ["10.0.0.1", "10.1.0.1"]]
        let early = review(&check, records, own: ["10.0.0.1"])
        let late = review(&check, records)
        #expect(early != nil && late == nil)
    }
}
