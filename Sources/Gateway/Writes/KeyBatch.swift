import StormoClient
import Wire

/// Puts and deletions of different keys, each with its own outcome. The packages send their puts like this.
struct KeyBatch: Sendable {
    typealias Write = (key: Key, change: RegisterChange)
    typealias Answers = [Result<WriteAnswer, ClientError>]

    /// Writes of one request in flight. They share syncs, and their values are in memory already.
    private static let inFlightMax = 256

    let writes: [Write]

    var needsNamedID: Bool { writes.contains(where: \.change.isConditional) }

    var entries: [AttemptEntry] { writes.map { AttemptEntry($0.key, $0.change) } }

    /// `name` goes into the versions of the conditional writes. `completion` runs once, on any thread.
    func start(
        by client: StormoClient, within window: WriteWindow?, name: UInt64?, trace: TraceContext,
        _ completion: @escaping @Sendable (Answers) -> Void
    ) {
        let permit = WritePermit.current
        let request: KeyFanOut<WriteAnswer>.Request = { index, done in
            let (key, change) = writes[index]
            if let name, change.isConditional {
                return NamedWrites(by: client, named: name, within: window).write(
                    key, change, trace: trace, completion: done)
            }
            client.write(
                key, change, consistency: .quorum, trace: trace, within: window, permit: permit, completion: done)
        }
        KeyFanOut<WriteAnswer>.run(
            count: writes.count, inFlightMax: Self.inFlightMax, request: request, completion: completion)
    }
}
