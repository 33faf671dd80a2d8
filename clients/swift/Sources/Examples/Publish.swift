import StormoClient

func publishOrders(_ client: StormoClient) async throws {
    _ = try await client.topic("orders", creating: TopicConfiguration(partitions: 4))
    let orders = [Record(key: "ada", value: "order-1"), Record(key: "ada", value: "order-2")]
    let positions = try await client.publish("orders", orders)
    print("offsets", positions.map(\.offset))
}
