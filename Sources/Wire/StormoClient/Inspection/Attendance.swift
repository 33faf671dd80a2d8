import QueueCore
package import Wire

/// One gateway's report of the clients that work on a queue or wait for a lock. It is an expiring system key, so the report of a
/// dead gateway disappears.
package struct Attendance: Hashable, Sendable {
    /// What clients attend.
    package enum Subject: Hashable, Sendable {
        case queue(String)
        case lock(String)

        static let workersPrefix = SystemKeys.gateway.key("workers/").description
        static let waitersPrefix = SystemKeys.gateway.key("waiters/").description

        /// What the keys of its reports begin with. A lock's name may be as long as a key, so its hash stands in.
        package var prefix: String {
            switch self {
            case .queue(let name): "\(Self.workersPrefix)\(name)/"
            case .lock(let name): "\(Self.waitersPrefix)\(Hex.fixed(XXH64.hash(Array(name.utf8))))/"
            }
        }

        /// The key of one gateway's report.
        package func key(reporter: UInt64) -> Key { Key(prefix + Hex.fixed(reporter)) }
    }

    /// A message that a client has received and not settled.
    package struct Holding: Hashable, Sendable {
        package let position: RecordPosition
        package let attempt: Int

        /// The attempt tells this delivery from others of the same message.
        package init(position: RecordPosition, attempt: Int) { (self.position, self.attempt) = (position, attempt) }
    }

    /// The requests with one name and one address.
    package struct Client: Hashable, Sendable {
        /// The account of a worker, or the owner that a lock's waiter has given.
        package let name: String
        package let address: String
        /// Its requests that wait at present.
        package var waiting = 0
        /// The time of day of its last request, in milliseconds since 1970.
        package var seenMs: UInt64 = 0
        package var holdings: [Holding] = []

        /// A client that neither waits nor holds a message.
        package init(name: String, address: String) { (self.name, self.address) = (name, address) }
    }

    /// The most clients of one report.
    package static let clientsMax = 256
    /// The most holdings of all clients of one report.
    package static let holdingsMax = 2_048

    /// The gateway's name.
    package let gateway: String
    package let clients: [Client]

    /// A reader refuses a report with more than `clientsMax` clients.
    package init(gateway: String, clients: [Client]) { (self.gateway, self.clients) = (gateway, clients) }

    package var encoded: [UInt8] {
        var writer = ByteWriter()
        writer.integer(UInt8(1))
        writer.text(String(gateway.cut(toBytes: WireLimits.nameBytesMax)))
        writer.list(clients) { writer, client in
            for text in [client.name, client.address] {
                writer.text(String(text.cut(toBytes: WireLimits.nameBytesMax)))
            }
            writer.integer(UInt32(clamping: client.waiting))
            writer.integer(client.seenMs)
            writer.list(client.holdings) { writer, holding in
                writer.integer(holding.position.partition)
                writer.integer(holding.position.offset)
                writer.integer(UInt16(clamping: holding.attempt))
            }
        }
        return writer.bytes
    }

    /// Reads the stored form; throws for another version and for damaged bytes.
    package init(_ bytes: [UInt8]) throws(WireError) {
        self = try ByteReader.read(bytes, version: 1, of: "a report of workers") { reader throws(WireError) in
            Attendance(
                gateway: try reader.text("gateway"),
                clients: try reader.list("clients", max: Self.clientsMax, Self.client))
        }
    }

    private static func client(_ reader: inout ByteReader) throws(WireError) -> Client {
        var client = Client(name: try reader.text("name"), address: try reader.text("address"))
        client.waiting = Int(try reader.integer("waiting requests", as: UInt32.self))
        client.seenMs = try reader.integer("last request")
        client.holdings = try reader.list("holdings", max: holdingsMax) { reader throws(WireError) in
            let position = RecordPosition(
                partition: try reader.integer("partition"), offset: try reader.integer("offset"))
            return Holding(position: position, attempt: Int(try reader.integer("attempt", as: UInt16.self)))
        }
        return client
    }
}

extension StormoClient {
    /// Reads the reports on one subject, with their keys.
    package func attendance(of subject: Attendance.Subject) async throws(ClientError) -> [(Key, Attendance)] {
        try await attendance(under: subject.prefix)
    }

    /// Reads the reports on the waiters of all locks, with their keys.
    package func attendanceOfLocks() async throws(ClientError) -> [(Key, Attendance)] {
        try await attendance(under: Attendance.Subject.waitersPrefix)
    }

    /// Counts the workers of each queue that has any. A worker that uses several gateways counts once.
    package func workerCounts() async throws(ClientError) -> [String: Int] {
        var workers: [String: Set<[String]>] = [:]
        for (key, report) in try await attendance(under: Attendance.Subject.workersPrefix) {
            workers[Self.queue(ofReport: key), default: []].formUnion(report.clients.map { [$0.name, $0.address] })
        }
        return workers.mapValues(\.count)
    }

    /// The queues for which some gateway reports a worker.
    func attendedQueues() async throws(ClientError) -> Set<String> {
        let reports = try await scanAll(prefix: Attendance.Subject.workersPrefix, keysOnly: true)
        return Set(reports.map { Self.queue(ofReport: $0.key) })
    }

    /// The messages of a queue that workers may still settle, in the given partitions.
    package func leases(in name: String, partitions: [UInt32]) async throws(QueueError) -> Set<Attendance.Holding> {
        guard let definition = try await QueueDirectory(client: self).definition(of: name)?.value else { return [] }
        let leases = try await partitions.mapConcurrently { index throws(QueueError) -> [Attendance.Holding] in
            let partition = QueuePartition(client: self, name: name, definition: definition, index: index)
            let state = try await inCluster { () throws(ClientError) in try await partition.state() }
            return state.leasedMessages(nowMs: self.router.nowMs).map {
                Attendance.Holding(position: RecordPosition(partition: index, offset: $0.offset), attempt: $0.attempt)
            }
        }
        return Set(leases.joined())
    }

    /// A report of a later release is left out.
    private func attendance(under prefix: String) async throws(ClientError) -> [(Key, Attendance)] {
        try await scanAll(prefix: prefix).compactMap { item in
            VersionedValue(item.cell).flatMap { try? Attendance($0.value) }.map { (item.key, $0) }
        }
    }

    private static func queue(ofReport key: Key) -> String {
        let name = key.bytes.dropFirst(Attendance.Subject.workersPrefix.utf8.count).prefix { $0 != UInt8(ascii: "/") }
        return String(decoding: name, as: UTF8.self)
    }
}

extension QueueReceipt {
    /// The message that it settles.
    package var position: RecordPosition { RecordPosition(partition: partition, offset: delivery.offset) }
}

extension QueueListing {
    /// How long a message must have been ready before its queue counts as unattended, in milliseconds. It exceeds the time that a
    /// gateway needs to report a new worker.
    private static let unattendedAfterMs: UInt64 = 15_000

    /// Marks the queues in which messages wait although no worker is reported and none holds a message. The second condition covers
    /// the workers that no gateway reports.
    func markUnattended(_ described: inout [QueueInfo], _ queues: [Found]) async {
        let nowMs = client.router.nowMs
        let idle = described.indices.filter { index in
            !described[index].isPaused && described[index].oldestReadyAgeMs ?? 0 >= Self.unattendedAfterMs
                && queues[index].states.values.allSatisfy { $0.leasedMessages(nowMs: nowMs).isEmpty }
        }
        guard !idle.isEmpty, let attended = try? await client.attendedQueues() else { return }
        for index in idle { described[index].isUnattended = !attended.contains(described[index].name) }
    }
}
