import Testing

extension ProcessTests {
    /// Who may do what, and who did it.
    @Suite struct AccessTests {
        @Test func `the audit topic has who did what, and commands find the cluster by its context`() async throws {
            try await TestCluster.with { cluster, client in
                try await cluster.waitUntilReady(client)
                let port = try FreePorts.take(1)[0]
                let gateway = try StormoProcess(
                    "gateway",
                    [
                        "gateway", "--listen", "127.0.0.1:\(port)", "--seeds", cluster.seeds.joined(separator: ","),
                        "--audit-topic", "audit",
                    ], environment: ["ADMIN_TOKEN": "the token of this test"],
                    log: cluster.directory.newPath("gateway.log"))
                defer { gateway.signal(9) }
                let http = HTTPCaller(port: port, headers: ["Authorization": "Bearer the token of this test"])
                try await eventually("the gateway is ready", [gateway]) {
                    try await http.call("GET", "/ready").status == 200
                }
                let topic = try await http.call("PUT", "/topics/paid", #"{"partitions":1,"replication_factor":3}"#)
                #expect([200, 201].contains(topic.status), "\(topic)")
                #expect(try await HTTPCaller(port: port).call("DELETE", "/topics/paid").status == 401)

                // By a context of its own home directory.
                let home = ["HOME": cluster.directory.newPath("home"), "XDG_CONFIG_HOME": ""]
                let added = try await runStormo(
                    ["context", "add", "test", "--seeds", cluster.seeds.joined(separator: ",")], environment: home,
                    in: cluster.directory)
                #expect(added.code == 0, "\(added)")
                let made = try await runStormo(
                    ["user", "add", "ada", "--role", "admin", "--generate"], environment: home, in: cluster.directory)
                #expect(made.code == 0 && made.output.contains("password: "), "\(made)")

                // Gateways learn of a first user within a second.
                try await eventually("somebody who guesses is refused", [gateway]) {
                    let guess = try await HTTPCaller(port: port).call(
                        "POST", "/login", #"{"username":"ada","password":"not the password"}"#)
                    return guess.status == 401 && guess.text.contains("wrong_credentials")
                }

                try await eventually("the topic has all of it", [gateway]) {
                    let lines = try await runStormo(
                        ["topic", "consume", "audit"], environment: home,
                        in: cluster.directory
                    ).output
                    return [
                        "PUT /topics/paid", "admin-token", "DELETE /topics/paid", "user add ada as admin",
                        "POST /login",
                    ]
                    .allSatisfy {
                        lines.contains($0)
                    }
                }
            }
        }
    }
}
