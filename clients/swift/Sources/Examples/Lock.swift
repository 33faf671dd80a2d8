import StormoClient

func writeReport(_ client: StormoClient) async throws {
    let lock = try await client.acquire("report", owner: client.configuration.name, ttlMs: 30_000)
    guard lock.applied, let token = lock.version else { return print("another process writes the report") }
    try await client.put("report", "written under \(token)")
    try await client.release("report", token: token)
    print("the report is written")
}
