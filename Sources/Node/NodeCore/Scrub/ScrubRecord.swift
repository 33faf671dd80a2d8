import Wire

/// Where a scrub stands. It reads the logs in the order of their partitions, and then the registers through each index.
enum ScrubPosition: Hashable {
    /// In the first stored log from this partition on. `end` is that log's end when its turn came, so that publishes cannot keep
    /// the scrub there; nil before.
    case log(PartitionID, next: Offset, end: Offset?)
    case registers(RegisterWalk, after: Key?)

    /// Together these read every block of the registers and of their digests. The numbers are on disk.
    enum RegisterWalk: UInt8 {
        case tokens = 1
        case userKeys = 2
        case systemKeys = 3
        case localKeys = 4

        func resumed(after key: Key?) -> RegisterQuery.Walk {
            func keys(_ prefix: [UInt8]) -> RegisterQuery.Walk {
                .keys(prefix: prefix, after: key?.bytes ?? [], isDescending: false)
            }
            return switch self {
            case .tokens: .tokens(.all, after: key)
            case .userKeys: keys([])
            case .systemKeys: keys([0])
            case .localKeys: keys([0, 0])
            }
        }
    }

    static let start = ScrubPosition.log(PartitionID(topic: TopicID(0), index: 0), next: 0, end: nil)
}

/// What a node remembers of its scrubs across restarts. It is a local register, which older versions ignore.
struct ScrubRecord: Hashable {
    /// When the last scrub began, in milliseconds since 1970; 0 when one is due at once.
    var beganMs: UInt64 = 0
    /// Where that scrub stands; nil once it has ended.
    var position: ScrubPosition?

    static let key = Key([0, 0] + Array("scrub".utf8))
    private static let version: UInt8 = 1

    /// The journal entry that stores the record.
    var entry: JournalEntry {
        var writer = ByteWriter()
        writer.integer(Self.version)
        writer.integer(beganMs)
        writer.optional(position) { writer, position in
            switch position {
            case .log(let id, let next, _):
                writer.integer(UInt8(0))
                writer.integer(id.topic.rawValue)
                writer.integer(id.index)
                writer.integer(next)
            case .registers(let walk, let after):
                writer.integer(walk.rawValue)
                writer.blob(after?.bytes ?? [])
            }
        }
        let cell = Cell(version: .zero, base: nil, content: .value(writer.bytes), expiryMs: nil)
        return .register(Self.key, RegisterState(promised: .zero, accepted: AcceptedCell(ballot: .zero, cell: cell)))
    }
}

extension ScrubRecord {
    /// Reads the record of a store. One that is missing or unreadable only makes a scrub due.
    init(store: any NodeStore) {
        self.init()
        guard case .value(let bytes)? = try? store.register(Self.key).accepted?.cell.content else { return }
        let decoded: ScrubRecord? = bytes.withUnsafeBytes { bytes in
            var reader = ByteReader(bytes)
            return try? Self.decode(&reader)
        }
        if let decoded { self = decoded }
    }

    private static func decode(_ reader: inout ByteReader) throws(WireError) -> ScrubRecord? {
        guard try reader.integer("version") == version else { return nil }
        let beganMs: UInt64 = try reader.integer("start")
        let position = try reader.optional("position") { reader throws(WireError) -> ScrubPosition in
            if let walk = ScrubPosition.RegisterWalk(rawValue: try reader.integer("walk")) {
                let key = try reader.blob("key", max: WireLimits.localKeyBytesMax)
                return .registers(walk, after: key.isEmpty ? nil : Key(key))
            }
            let topic = TopicID(try reader.integer("topic"))
            let id = PartitionID(topic: topic, index: try reader.integer("partition"))
            return .log(id, next: try reader.integer("offset"), end: nil)
        }
        return ScrubRecord(beganMs: beganMs, position: position)
    }
}
