import StormoClient
import Testing
import Wire

extension ProcessTests {
    /// A gateway on a host of its own (4) that cannot reach n1, while all nodes reach each other.
    @Suite(.enabled(if: VirtualNetwork.obstacle == nil, Comment(rawValue: VirtualNetwork.obstacle ?? "")))
    struct GatewayCutTests {
        @Test func `a gateway that is cut off from one node publishes to and reads from all partitions`() async throws {
            let directory = try TestDirectory()
            let network = try await VirtualNetwork(hosts: 4, in: directory)
            var places = NodePlace.hosts(of: network)
            let place = places.removeLast()
            try await TestCluster.with(places, in: directory) { cluster, client in
                try await cluster.waitUntilReady(client)
                _ = try await client.topic("t", creating: TopicConfiguration(partitions: 6))
                try await cluster.waitUntilPartitionsAreInSync(client)
                let gateway = try cluster.startGateway(place)
                try await cluster.waitUntilReady(gateway, at: place)
                let http = cluster.http(place)
                func publish(_ keys: Range<Int>) async throws {
                    for key in keys {
                        let body = #"{"records":[{"key":"k\#(key)","value":\#(key)}]}"#
                        let answer = try await http.call("POST", "/topics/t/records", body)
                        #expect(answer.status == 200, "\(answer)")
                    }
                }
                func forwarded() async throws -> Double? {
                    try await http.call("GET", "/stats").json["gateway"]["client"]["client_forwarded_total"].number
                }
                try await publish(0..<10)

                network.sever([4], from: [1])
                try await publish(10..<50)
                var values: [Double] = []
                for partition in 0..<6 {
                    let answer = try await http.call("GET", "/topics/t/records?partition=\(partition)&limit=100")
                    values += answer.json["records"].items.compactMap { $0["value"].number }
                }
                #expect(values.sorted() == (0..<50).map(Double.init))
                #expect(try await http.call("GET", "/ready").status == 200)
                #expect(gateway.log.contains("other nodes forward requests to it"), "\(gateway.logTail())")
                #expect(try await forwarded() ?? 0 > 0)

                network.heal()
                try await eventually("the gateway publishes directly again", [gateway]) {
                    let before = try await forwarded()
                    try await publish(10..<30)
                    return try await forwarded() == before
                }
            }
        }
    }
}
