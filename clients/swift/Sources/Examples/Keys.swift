import StormoClient

func useKeys(_ client: StormoClient) async throws {
    try await client.put("session/ada", "signed in", ttlMs: 60_000)
    try await client.put(Key("avatar/ada"), [0x89, 0x50, 0x4E, 0x47])

    let claim = try await client.compareAndSet("user/ada", "ada@example.org", if: .absent)
    print(claim.applied ? "registered" : "the name is taken")

    print("visit", try await client.increment(Key("visits/ada")).value)

    // Repeats the closure when another client changes the key in between.
    try await client.update(Key("tags/ada")) { present in .set(Array("\(present?.text ?? "")#swift".utf8)) }

    for item in try await client.scanAll(prefix: "user/") {
        print(item.key, VersionedValue(item.cell)?.text ?? "")
    }
    try await client.delete("session/ada")
}
