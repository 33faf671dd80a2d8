import StormoClient

func waitForLaunch(_ client: StormoClient) async throws {
    var flags: [Key: String] = [:]
    for try await event in client.watch(prefix: "flags/") {
        switch event.change {
        case .put(let key, let value): flags[key] = value.text
        case .delete(let key, _): flags[key] = nil
        case .reset: flags = [:]
        default: break
        }
        if flags[Key("flags/launch")] == "on" { return print("launched") }
    }
}
