import Logging
import StormoClient
import Wire
import WireTransport

/// Code as it is written against release 0.1.0, with its imports. `build.py` compiles it together with the examples.
func runAsReleased(names: [String]) async throws {
    let logger = Logger(label: "released")
    let configuration = ClientConfiguration(
        seeds: ["127.0.0.1:7400"], clusterName: "stormo", credentials: Credentials(secret: []), role: Role.agent,
        name: "released")
    let client = StormoClient(configuration: configuration, logger: logger)
    for key in names.map(Key.init) { try await client.put(key, []) }
    let answer: Wire.WriteAnswer = try await client.delete(.init("key"))
    let record = Record(key: nil, value: [], timestampMs: answer.expiryMs ?? 0)
    try await client.publish("topic", [record])
    try await GroupConsumer(client: client, topic: "topic", group: "group", logger: logger).run { _ in }
}

/// The release has no such shorthands, so programs declare their own.
extension Record {
    fileprivate var text: String { String(decoding: value, as: UTF8.self) }
    fileprivate var isBlank: Bool { text.isEmpty }
}
