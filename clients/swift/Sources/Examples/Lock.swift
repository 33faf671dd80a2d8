import StormoClient

func writeReport(_ client: StormoClient) async throws {
    let outcome = try await client.acquire("report", owner: client.configuration.name, ttlMs: 30_000, waitMs: 60_000)
    guard case .acquired(let lock, _) = outcome else { return print("another process still holds the lock") }
    try await client.put("report", "written under \(lock.token)")
    try await client.release("report", token: lock.token)
    print("the report is written")
}
