import Testing

extension ProcessTests {
    /// Runs one table of outages, kills and shutdowns on Stormo, and on RabbitMQ with Valkey.
    @Suite struct CeleryOracleTests {
        @Test(
            .enabled(if: CeleryTests.hasPython, "no Python environment: run `make test-tools`"),
            .enabled(if: Namespaces.obstacle == nil, "this machine gives no namespaces"),
            arguments: ["stormo-", "rabbitmq-"], ["prefork", "not prefork"])
        func `Celery behaves as it does on RabbitMQ`(broker: String, pools: String) async throws {
            try await CeleryTests.run(["test_oracle.py", "-k", "[\(broker) and \(pools)"])
        }
    }
}
