package import Wire

extension StormoClient {
    /// Sends each node its own request about a pin, all at the same time, and returns when each has responded or timed out.
    /// - Parameter retries: whether a request waits for a connection and is repeated after a temporary refusal.
    package func exchange(
        _ requests: [NodeID: Message], timeoutMs: UInt64, retries: Bool
    ) async -> [NodeID: Result<Message, ClientError>] {
        let engine = router.engine
        let requests = requests.map { (node: $0.key, message: $0.value) }
        let results = await pipelined(requests, inFlightMax: requests.count) {
            request -> Result<Message, ClientError> in
            do throws(ClientError) {
                let response = try await engine.send(
                    request.message, to: retries ? .node(request.node) : .primary(request.node),
                    safety: retries ? .repeatable : .once, timeoutMs: timeoutMs)
                return .success(response)
            } catch { return .failure(error) }
        }
        return Dictionary(uniqueKeysWithValues: zip(requests.map(\.node), results))
    }
}
