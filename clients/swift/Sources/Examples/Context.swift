import StormoClient

func greetByContext() async throws {
    try await StormoClient.connect(to: .context("prod")) { client in
        try await client.put("greeting", "hello")
        print(try await client.get("greeting")?.text ?? "no greeting")
    }
}
