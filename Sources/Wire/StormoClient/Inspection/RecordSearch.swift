package import Wire
import WireTransport

/// One step of a search through a topic. It reads each partition backwards from its end, and the partitions take turns, so recent
/// records are found first.
package struct RecordSearch: Sendable {
    /// A record with its place.
    package struct Match: Sendable {
        package let position: RecordPosition
        package let record: Record
        /// The time of day at which it was appended, in milliseconds since 1970.
        package let appendedMs: UInt64
    }

    /// Where a search continues.
    package struct Cursor: Hashable, Sendable, LosslessStringConvertible {
        fileprivate let topic: UInt64
        /// The partition that is read next.
        fileprivate var turn: UInt64 = 0
        /// For each partition, the offset from which on it has been searched.
        fileprivate var ends: [Offset]

        fileprivate init(topic: UInt64, ends: [Offset]) { (self.topic, self.ends) = (topic, ends) }

        /// Nil for a text that is no cursor.
        package init?(_ text: String) {
            let parts = text.split(separator: ".", omittingEmptySubsequences: false)
            let numbers = parts.compactMap { UInt64($0, radix: 36) }
            guard numbers.count == parts.count, numbers.count > 2, numbers[1] < numbers.count - 2 else { return nil }
            (topic, turn, ends) = (numbers[0], numbers[1], Array(numbers[2...]))
        }

        package var description: String { ([topic, turn] + ends).map { String($0, radix: 36) }.joined(separator: ".") }

        /// Whether a search of this incarnation of the topic can have returned it.
        package func belongs(to topic: TopicInfo) -> Bool {
            self.topic == topic.id.rawValue && ends.count <= topic.partitions.count
        }
    }

    /// A step ends after this many bytes of unpacked records.
    package static let bytesMax = 8 << 20
    /// A step starts no further read after this time, in milliseconds.
    package static let stepMs: UInt64 = 1_000
    /// Bytes of one fetch, and of the unpacked batches that one turn of a partition searches.
    private static let turnBytes = 512 << 10
    /// The offsets that the first fetch of a partition asks for. Later ones follow the size of its records.
    private static let firstSpan: UInt64 = 128

    /// Newest first.
    package private(set) var matches: [Match] = []
    /// The partitions that could not be read. The cursor leaves them out from now on.
    package private(set) var skipped: [(partition: UInt32, reason: String)] = []

    private let client: StormoClient
    private let topic: TopicInfo
    private var cursor: Cursor
    /// For each partition, the lowest offset to search.
    private var floors: [Offset]
    private var spans: [UInt64]
    /// The partition in which a given key's new records lie. It is searched before the others.
    private var home: Int?
    private var bytes = 0
    private var remainingAtStart: UInt64 = 0

    /// `topic` must have its extents, and a cursor must belong to it. A key rules out the partitions that never had it.
    package init(_ topic: TopicInfo, client: StormoClient, key: [UInt8]? = nil, from cursor: Cursor? = nil) {
        (self.client, self.topic) = (client, topic)
        let extents = topic.partitions.map(\.extent)
        var start = cursor ?? Cursor(topic: topic.id.rawValue, ends: extents.map { _ in Offset.max })
        if let key, !extents.isEmpty {
            // A topic may have had any smaller number of partitions.
            let hash = XXH64.hash(key)
            let homes = Set((1...extents.count).map { Int(hash % UInt64($0)) })
            for index in start.ends.indices where !homes.contains(index) { start.ends[index] = 0 }
            home = Int(hash % UInt64(extents.count))
        }
        for index in start.ends.indices where start.ends[index] > 0 {
            start.ends[index] = min(start.ends[index], extents[index]?.highWatermark ?? 0)
            if extents[index] == nil { skipped.append((UInt32(index), "it has no primary that responds")) }
        }
        self.cursor = start
        floors = extents.map { $0?.firstOffset ?? 0 }
        spans = extents.map { _ in Self.firstSpan }
    }

    /// The offsets that are left to search.
    package var remaining: UInt64 { zip(cursor.ends, floors).reduce(0) { $0 + $1.0 - min($1.0, $1.1) } }
    /// The offsets that this step has passed.
    package var searched: UInt64 { remainingAtStart - min(remainingAtStart, remaining) }
    /// Nil when nothing is left to search.
    package var next: Cursor? { remaining > 0 ? cursor : nil }

    /// Leaves out the records that were appended before a time of day.
    package mutating func exclude(beforeMs sinceMs: UInt64) async {
        for (index, offset) in await offsets(atMs: sinceMs) { floors[index] = max(floors[index], offset) }
    }

    /// Leaves out the records that were appended at a time of day or after it.
    package mutating func exclude(fromMs endMs: UInt64) async {
        for (index, offset) in await offsets(atMs: endMs) { cursor.ends[index] = min(cursor.ends[index], offset) }
    }

    /// Returns each open partition's first offset from a time of day on, and skips the partitions that do not tell it.
    private mutating func offsets(atMs timeMs: UInt64) async -> [(index: Int, offset: Offset)] {
        let (client, name) = (client, topic.name)
        let open = cursor.ends.indices.filter(isOpen)
        let found: [Offset?] = await pipelined(open, inFlightMax: QueueLimits.requestsAtOnceMax) { index in
            try? await client.find(name, partition: UInt32(index), .time(timeMs)).offset
        }
        for (index, offset) in zip(open, found) where offset == nil { skip(index, "its primary did not respond") }
        return zip(open, found).compactMap { index, offset in offset.map { (index, $0) } }
    }

    /// Searches until it has `limit` matches or has reached its bounds. `pacer` spreads the load over time.
    package mutating func run(limit: Int, pacer: SearchPacer? = nil, where isWanted: (Record) -> Bool) async {
        remainingAtStart = remaining
        let deadlineMs = SystemClock.monotonicMs + Self.stepMs
        var turnsLeft = 0
        while let index = nextPartition(), bytes < Self.bytesMax, !Task.isCancelled {
            // A round is completed, so that the newest records of all partitions compete for the page.
            if turnsLeft == 0 {
                guard matches.count < limit else { break }
                turnsLeft = index == home ? 1 : cursor.ends.indices.count(where: isOpen)
            }
            let startNs = SystemClock.monotonicNs
            do throws(ClientError) { try await read(index, limit: limit, isWanted) } catch {
                await recover(index, error)
            }
            (turnsLeft, cursor.turn) = (turnsLeft - 1, UInt64((index + 1) % cursor.ends.count))
            await pacer?.pause(afterNs: SystemClock.monotonicNs - startNs, untilMs: deadlineMs)
            guard SystemClock.monotonicMs < deadlineMs else { break }
        }
        keepNewest(limit)
    }

    private func isOpen(_ index: Int) -> Bool { index < cursor.ends.count && cursor.ends[index] > floors[index] }

    private func nextPartition() -> Int? {
        if let home, isOpen(home) { return home }
        let count = cursor.ends.count
        return (0..<count).lazy.map { [turn = Int(cursor.turn)] in (turn + $0) % count }.first(where: isOpen)
    }

    /// Searches the last batches before a partition's end.
    private mutating func read(_ index: Int, limit: Int, _ isWanted: (Record) -> Bool) async throws(ClientError) {
        let (start, batches) = try await lastBatches(of: index)
        var (found, unpacked) = (0, 0)
        for batch in batches.reversed() {
            guard unpacked < Self.turnBytes else { return }
            unpacked += Int(batch.rawCount)
            bytes += Int(batch.rawCount)
            let appendedMs = client.timeOfDayMs(ofClusterMs: batch.appendedMs)
            let wanted = floors[index]..<max(floors[index], cursor.ends[index])
            for entry in try StormoClient.coding(batch.entries).reversed()
            where wanted.contains(entry.offset) && isWanted(entry.record) {
                let position = RecordPosition(partition: UInt32(index), offset: entry.offset)
                matches.append(Match(position: position, record: entry.record, appendedMs: appendedMs))
                (found, cursor.ends[index]) = (found + 1, entry.offset)
                guard found < limit else { return }
            }
            cursor.ends[index] = min(cursor.ends[index], batch.baseOffset)
        }
        cursor.ends[index] = min(cursor.ends[index], start)
    }

    /// Returns the batches from some offset up to a partition's end. A log is read forwards, so the start has to be estimated.
    private mutating func lastBatches(of index: Int) async throws(ClientError) -> (Offset, [RecordBatch]) {
        let end = cursor.ends[index]
        while true {
            let start = max(floors[index], end - min(end, spans[index]))
            let batches = try await client.router.batches(
                topic, partition: UInt32(index), from: start, bytesMax: Self.turnBytes)
            guard let first = batches.first, let last = batches.last, last.endOffset > start else {
                throw .refused(.notReady, "it does not serve offset \(start) yet")
            }
            let size = batches.reduce(1) { $0 + max($1.encodedCount, Int($1.rawCount)) }
            let fitting = min(last.endOffset - first.baseOffset, 1 << 32) * UInt64(Self.turnBytes / 2) / UInt64(size)
            spans[index] = max(1, last.endOffset >= end ? fitting : min(fitting, (end - start) / 2))
            if last.endOffset >= end { return (start, batches.filter { $0.baseOffset < end }) }
        }
    }

    /// Retention may have overtaken the search, which is no failure.
    private mutating func recover(_ index: Int, _ error: ClientError) async {
        if case .refused(.offsetOutOfRange, _) = error,
            let first = try? await client.find(topic.name, partition: UInt32(index), .earliest).offset,
            first > floors[index]
        {
            floors[index] = first
        } else {
            skip(index, error.description)
        }
    }

    private mutating func skip(_ index: Int, _ reason: String) {
        skipped.append((UInt32(index), reason))
        cursor.ends[index] = 0
    }

    /// Cuts the matches to one page. The cursor moves back before the others, so the next step finds them again.
    private mutating func keepNewest(_ limit: Int) {
        matches.sort {
            ($0.appendedMs, $0.position.partition, $0.position.offset)
                > ($1.appendedMs, $1.position.partition, $1.position.offset)
        }
        var (count, size) = (0, 0)
        while count < min(limit, matches.count), size < WireLimits.valueBytesMax {
            size += matches[count].record.encodedCount
            count += 1
        }
        for match in matches[count...] {
            let index = Int(match.position.partition)
            cursor.ends[index] = max(cursor.ends[index], match.position.offset + 1)
        }
        matches.removeSubrange(count...)
    }
}
