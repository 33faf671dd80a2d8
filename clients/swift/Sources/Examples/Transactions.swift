import StormoClient

func moveCredit(_ client: StormoClient) async throws {
    let (ada, bob) = (Key("credit/ada"), Key("credit/bob"))
    try await client.put("credit/ada", "10")
    let transfer = Transaction(writes: [.increment(ada, by: -7, min: 0), .increment(bob, by: 7)])
    print("moved:", try await client.transact(transfer, idempotencyKey: "transfer-1").isCommitted)

    let swap = try await client.transact(reading: [ada, bob]) { found in
        guard let first = found[0], let second = found[1] else { return Transaction() }
        return Transaction(writes: [.put(ada, second.value), .put(bob, first.value)])
    }
    print("swapped:", swap.isCommitted)
}
