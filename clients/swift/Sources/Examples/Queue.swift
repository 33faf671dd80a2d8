import StormoClient

func shipOrders(_ client: StormoClient) async throws {
    try await client.createQueue("shipping", QueueConfiguration(topic: "orders", isOrdered: true))
    while !Task.isCancelled {
        for message in try await client.receive(from: "shipping", max: 10, waitMs: 20_000) {
            do {
                try await client.put("parcel/\(message.record.text)", "shipped")
            } catch {
                try await client.nack([message.receipt], in: "shipping", reason: "\(error)")
                continue
            }
            try await client.ack([message.receipt], in: "shipping")
        }
    }
}
