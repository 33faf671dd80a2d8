/// What happens to records past their time.
public enum Cleanup: UInt8, Sendable, Hashable, CaseIterable {
    /// Old segments are deleted by age and size.
    case delete = 0
    /// Only the newest record of each key is kept, whatever its age and the size of the topic. A record with a key and an
    /// empty value deletes its key: it goes too when it is old. Records without a key stay. It takes some time until older
    /// records are gone; offsets never move.
    case compact = 1
}

extension LogExtent {
    /// Offsets that may be read.
    public var records: UInt64 { highWatermark - min(firstOffset, highWatermark) }
}

extension TopicInfo {
    /// Records that may be read; nil while the extent of a partition is not known.
    public var records: UInt64? { sum(\.records) }

    /// Bytes on one replica of each partition; nil while the extent of a partition is not known.
    public var bytes: UInt64? { sum(\.bytes) }

    private func sum(_ part: (LogExtent) -> UInt64) -> UInt64? {
        var sum: UInt64 = 0
        for partition in partitions {
            guard let extent = partition.extent else { return nil }
            sum += part(extent)
        }
        return sum
    }

    /// Whether a topic may have this name: 1 to 255 letters, digits, `.`, `_` and `-` of ASCII, and not dots alone: `..` means something
    /// else in the path of a URL.
    public static func isName(_ text: String) -> Bool {
        (1...WireLimits.nameBytesMax).contains(text.utf8.count) && text.utf8.contains { $0 != 0x2E }
            && text.utf8.allSatisfy { byte in
                (0x30...0x39).contains(byte) || (0x41...0x5A).contains(byte) || (0x61...0x7A).contains(byte)
                    || byte == 0x2E || byte == 0x5F || byte == 0x2D
            }
    }
}

extension Fetch {
    /// The longest wait, in milliseconds: below what proxies and operators take for a dead connection.
    package static let waitMsMax: UInt32 = 30_000
}

/// A place in a partition that is not named by its offset.
public enum OffsetQuery: Hashable, Sendable {
    /// The first record left.
    case earliest
    /// Behind the last record that may be read.
    case latest
    /// The first record that was appended at this time or later, in milliseconds since 1970 by the primaries' clocks; that
    /// of its batch when it was appended with others.
    case time(UInt64)
    /// So many offsets before the latest.
    case last(UInt64)
    /// An offset, or the nearest one that there is: to hear when its batch was appended.
    case offset(Offset)
}

/// Asks a partition's primary where something is. Answered by `offsetAnswer`.
package struct OffsetRequest: Hashable, Sendable {
    /// In which partition.
    package var partition: PartitionID
    /// What.
    package var query: OffsetQuery

    package init(partition: PartitionID, query: OffsetQuery) {
        self.partition = partition
        self.query = query
    }

    func encode(into writer: inout ByteWriter) {
        partition.encode(into: &writer)
        let (kind, argument): (UInt8, UInt64) =
            switch query {
            case .earliest: (1, 0)
            case .latest: (2, 0)
            case .time(let ms): (3, ms)
            case .last(let count): (4, count)
            case .offset(let offset): (5, offset)
            }
        writer.integer(kind)
        writer.integer(argument)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        partition = try PartitionID(from: &reader)
        let kind: UInt8 = try reader.integer("kind of place")
        let argument: UInt64 = try reader.integer("place")
        switch kind {
        case 1: query = .earliest
        case 2: query = .latest
        case 3: query = .time(argument)
        case 4: query = .last(argument)
        case 5: query = .offset(argument)
        default: throw .invalid(field: "kind of place", found: "\(kind)", expected: "1 to 5")
        }
    }
}
