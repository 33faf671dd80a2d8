import ApplicationKit
import GuestBookRules
import StormoClient
import Wire
import WireTransport

/// The guest book's data in the cluster: a topic of visits, and the key `guest:NAME` for each guest.
enum GuestStore {
    static let visits = "guests.visits"
    private static let prefix = "guest:"

    /// Appends a visit to the topic, and creates the topic if necessary.
    static func publishVisit(of name: String, to cluster: some ApplicationCluster) async throws(ClientError) {
        let visit = Record(
            key: Array(name.utf8), value: StoredJSON.encode(["name": name]), timestampMs: ApplicationClock.nowMs)
        try await cluster.ensureTopic(visits, TopicConfiguration())
        try await cluster.publish(visits, [visit])
    }

    /// Adds a visit to its guest's document. Returns false if it had been counted already. A document that cannot be
    /// read is left as it is, and its error is thrown.
    static func count(_ visit: PositionedRecord, in cluster: some ApplicationCluster) async throws -> Bool {
        let name = String(decoding: visit.record.key ?? [], as: UTF8.self)
        var damage: DocumentError?
        let update = try await cluster.update(Key(prefix + name)) { stored in
            do throws(DocumentError) {
                var guest = Guest(name: name)
                if let stored { guest = try StoredJSON.decode(Guest.self, from: stored.value, key: prefix + name) }
                guard let next = guest.counting(visitAt: visit.position.offset) else { return .keep }
                return .set(StoredJSON.encode(next))
            } catch {
                damage = error
                return .keep
            }
        }
        if let damage { throw damage }
        return update.isChanged
    }

    /// All guests, sorted by name. Throws when there are more than 100,000.
    static func guests(in client: StormoClient) async throws -> [Guest] {
        try await client.scanAll(prefix: prefix).compactMap { item in
            try VersionedValue(item.cell).map { try StoredJSON.decode(Guest.self, from: $0.value, key: "\(item.key)") }
        }
    }
}
