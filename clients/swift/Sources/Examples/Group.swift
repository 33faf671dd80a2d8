import StormoClient

func billOrders(_ client: StormoClient) async throws {
    try await GroupConsumer(client: client, topic: "orders", group: "billing").run { records in
        for order in records { try await client.put("invoice/\(order.record.text)", "sent") }
    }
}
