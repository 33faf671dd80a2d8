import QueueCore
import Wire

extension Transaction.Cancel {
    var timerID: TimerID { TimerID(topic: topic, id) }
    fileprivate var topicKey: Key { .system("topic/\(topic)") }
}

extension StormoClient {
    /// Returns the writes by which a transaction cancels delayed records. They need no check: a record that was replaced since its pointer
    /// was read loses that pointer, and is dropped at its time.
    func deletions(for cancels: [Transaction.Cancel]) async throws(TransactionError) -> [Transact.Write] {
        let found: [Key: [UInt8]]
        do throws(ClientError) {
            found = try await values(ofSystemKeys: cancels.map(\.timerID.pointer) + Set(cancels.map(\.topicKey)))
        } catch { throw .cluster(error) }
        var keys: [Key] = []
        for (index, cancel) in cancels.enumerated() {
            // A mistyped topic must not let the rest commit while the record still waits.
            guard found[cancel.topicKey] != nil else {
                throw .unknownTopic(entry: "cancels[\(index)]", topic: cancel.topic)
            }
            let id = cancel.timerID
            let pointed = found[id.pointer].flatMap { try? id.key(pointedTo: $0) }
            for case let key? in [id.pointer, pointed, id.generatedKey] where !keys.contains(key) { keys.append(key) }
        }
        return keys.map { Transact.Write(key: $0, kind: .delete) }
    }
}
