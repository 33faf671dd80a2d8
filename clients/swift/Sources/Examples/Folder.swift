import StormoClient

func greetByFolder(_ folder: String, seeds: [String]) async throws {
    var cluster = try ClientConfiguration.credentials(folder: folder, seeds: seeds, clusterName: "stormo")
    cluster.operationTimeoutMs = 5_000
    let greeting = try await StormoClient.connect(to: cluster) { try await $0.get("greeting") }
    print(greeting?.text ?? "no greeting")
}
