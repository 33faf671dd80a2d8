import StormoClient
import Testing
import Wire

@testable import Gateway

@Suite struct StreamAudienceTests {
    private static let source = StreamSource(topic: "t", event: "e", about: .init(.key, namedBy: "about"))
    private static let partBytes = 600

    private static func page(_ index: UInt32, _ offsets: Range<Offset>, of log: [PositionedRecord]) -> RecordPage {
        RecordPage(
            partition: FeedPartition(topic: 0, index: index), offsets: offsets,
            records: log.filter { offsets.contains($0.position.offset) }[...])
    }

    private static func record(_ index: UInt32, _ offset: Offset, key: UInt8 = 0, padding: Int = 0) -> PositionedRecord
    {
        let value =
            #"{"at":"\#(index)/\#(offset)","about":"\#(key)","pad":"\#(String(repeating: "x", count: padding))"}"#
        return PositionedRecord(
            position: RecordPosition(partition: index, offset: offset),
            record: Record(key: [key], value: Array(value.utf8), timestampMs: 0))
    }

    /// A feed, its logs and its streams, whose steps a seed interleaves.
    private struct World {
        struct Stream {
            var cursor: StreamCursor
            let start: [Offset]
            /// The record key that passes its filter; nil for all.
            let key: UInt8?
            var isMember = false
            var text: [UInt8] = []
        }

        var random: SplitMix64
        var logs: [[PositionedRecord]] = [[], [], []]
        var ends: [Offset] = [0, 0, 0]
        var audience: StreamAudience<Int>
        var pages = RecentPages(bytesMax: 8_000)
        var streams: [Stream] = []
        var sharedDeliveries = 0

        mutating func draw(_ range: ClosedRange<Int>) -> Int { .random(in: range, using: &random) }

        /// Some offsets stay empty, as after a compaction, and some records exceed a part.
        mutating func append() {
            let index = draw(0...2)
            ends[index] += draw(0...9) == 0 ? 3 : 1
            let (key, padding) = (UInt8(draw(0...2)), draw(0...14) == 0 ? draw(400...900) : draw(0...40))
            logs[index].append(record(UInt32(index), ends[index] - 1, key: key, padding: padding))
        }

        mutating func open() throws {
            let start = ends.map { draw(0...1) == 0 ? $0 : Offset(draw(0...Int($0))) }
            let (kind, key) = (draw(0...3), UInt8(draw(0...1)))
            let reader = Identity(
                name: "r", role: .client, grants: Grants([try Grant("read:key:\(key)", kinds: [.key])]))
            let filter: StreamFilter = kind == 0 ? .key([key]) : kind == 1 ? .readable(by: reader) : .all
            let cursor = StreamCursor(position: StreamPosition(incarnation: 1, offsets: [start]), filter: filter)
            streams.append(Stream(cursor: cursor, start: start, key: kind < 2 ? key : nil))
        }

        mutating func fetch(_ index: Int, from: Offset) -> RecordPage {
            let page = page(UInt32(index), from..<min(ends[index], from + Offset(draw(1...6))), of: logs[index])
            pages.insert(page, feed: 1, nowMs: 0)
            return page
        }

        mutating func advanceFeed(_ index: Int) {
            let page = fetch(index, from: audience.position[0, UInt32(index)])
            for part in page.parts(bytesMax: partBytes, idBytes: 10) {
                let outputs = audience.advance(through: part, of: source)
                write(outputs.deliveries)
                for (member, position) in outputs.released { release(member, at: position) }
            }
        }

        mutating func write(_ deliveries: [(text: StreamText, members: [Int])]) {
            for (text, members) in deliveries {
                #expect(text.bytes.count <= partBytes)
                if members.count > 1, text.events > 0 { sharedDeliveries += 1 }
                for member in members { streams[member].text += text.bytes }
            }
        }

        mutating func release(_ member: Int, at position: StreamPosition?) {
            guard let position else { return }
            (streams[member].cursor.position, streams[member].isMember) = (position, false)
        }

        mutating func catchUp(_ member: Int) {
            guard !streams[member].isMember else { return }
            streams[member].isMember = audience.join(member, at: streams[member].cursor)
            let partition = FeedPartition(topic: 0, index: UInt32(draw(0...2)))
            let offset = streams[member].cursor.position[partition]
            guard offset < audience.position[partition] else { return }
            let page = pages.page(of: partition, at: offset, feed: 1) ?? fetch(Int(partition.index), from: offset)
            var text = StreamText()
            let bytesMax = draw(100...2_000)
            _ = streams[member].cursor.read(page, of: source, into: &text, bytesMax: bytesMax)
            #expect(text.bytes.count <= bytesMax)
            streams[member].text += text.bytes
        }

        /// Checks the stream against the logs alone: its events, and that each id resumes at exactly the events after it.
        func check(_ stream: Stream) throws {
            var due = zip(logs, stream.start).map { log, start in
                log.filter { found in
                    found.position.offset >= start && (stream.key.map { found.record.key == [$0] } ?? true)
                }[...]
            }
            var sent = stream.start
            for block in String(decoding: stream.text, as: UTF8.self).split(separator: "\n\n") where block != ":" {
                let lines = block.split(separator: "\n")
                if lines[0] != "event: position", let data = lines.first(where: { $0.hasPrefix("data: ") }) {
                    guard let index = due.firstIndex(where: { $0.first?.record.value == Array(data.utf8.dropFirst(6)) })
                    else { throw StreamViolation("\(data.prefix(40)) is not due") }
                    sent[index] = due[index].removeFirst().position.offset + 1
                }
                let idLine = try #require(lines.first { $0.hasPrefix("id: ") })
                let id = try #require(StreamPosition(String(idLine.dropFirst(4)), topics: 1)).offsets[0]
                for index in id.indices {
                    let next = due[index].first?.position.offset ?? ends[index]
                    guard sent[index] <= id[index], id[index] <= next else {
                        throw StreamViolation("\(lines[0]) is wrong")
                    }
                }
            }
            guard due.allSatisfy(\.isEmpty) else { throw StreamViolation("records are missing") }
        }
    }

    @Test(arguments: UInt64(1)...25)
    func `every stream gets exactly what it would get alone`(seed: UInt64) throws {
        let world = try run(seed)
        #expect(world.sharedDeliveries > 0 && world.pages.bytes <= 8_000)
    }

    @Test(arguments: [AudienceMutation.topicJoinsBehind, .topicSeatsAhead, .topicKeepsUnserved])
    func `a broken rule is noticed`(mutation: AudienceMutation) {
        #expect(throws: StreamViolation.self) { for seed in UInt64(1)...25 { _ = try run(seed, mutation: mutation) } }
    }

    private func run(_ seed: UInt64, mutation: AudienceMutation? = nil) throws -> World {
        let start = StreamPosition(incarnation: 1, offsets: [[0, 0, 0]])
        var world = World(
            random: SplitMix64(seed: seed),
            audience: StreamAudience(at: start, bytesMax: Self.partBytes, mutation: mutation))
        for _ in 0..<8 { try world.open() }
        for member in world.streams.indices { world.catchUp(member) }
        for _ in 0..<400 {
            let member = world.draw(0...world.streams.count - 1)
            switch world.draw(0...19) {
            case 0...3: world.append()
            case 4...7: world.advanceFeed(world.draw(0...2))
            case 8 where world.streams.count < 16: try world.open()
            // Its client has stopped reading.
            case 9: world.release(member, at: world.audience.release(member))
            case 10: world.write(world.audience.keepAlives)
            default: for _ in 0..<world.draw(1...12) { world.catchUp(member) }
            }
        }
        while world.audience.position.offsets[0] != world.ends { world.advanceFeed(world.draw(0...2)) }
        for member in world.streams.indices { while !world.streams[member].isMember { world.catchUp(member) } }
        for stream in world.streams { try world.check(stream) }
        return world
    }

    @Test func `a loss by retention releases every member before the gap`() {
        let start = StreamPosition(incarnation: 1, offsets: [[5]])
        var audience = StreamAudience<Int>(at: start, bytesMax: 100)
        _ = audience.join(1, at: StreamCursor(position: start, filter: .key([1])))
        let gap = RecordPage(partition: FeedPartition(topic: 0, index: 0), offsets: 5..<9, isGone: true)
        let outputs = audience.advance(through: gap, of: Self.source)
        #expect(outputs.released.map(\.place) == [start] && audience.position.offsets == [[9]])
    }

    @Test func `recent pages end with their age and with their feed`() {
        var pages = RecentPages(bytesMax: 1 << 20)
        let log = (0..<10).map { Self.record(0, $0) }
        for (feed, nowMs) in [(1, 0), (2, 10), (3, 10)] as [(Int, UInt64)] {
            pages.insert(Self.page(0, 0..<10, of: log), feed: feed, nowMs: nowMs)
        }
        pages.expire(nowMs: RecentPages.ageMsMax)
        pages.removeAll(of: 2)
        let kept = (1...3).filter { pages.page(of: FeedPartition(topic: 0, index: 0), at: 4, feed: $0) != nil }
        #expect(kept == [3] && pages.bytes == Self.page(0, 0..<10, of: log).bytes)
    }

    @Test func `ten thousand streams that resume at nearby offsets share a few reads`() {
        var random = SplitMix64(seed: 1)
        var loads = PageLoads<Int>()
        var inFlight = (0..<10_000).flatMap { loads.request(.random(in: 0..<400, using: &random), for: $0) }
        var (reads, woken) = (0, 0)
        while !inFlight.isEmpty {
            #expect(inFlight.count <= 2)
            let finished = loads.finish(at: inFlight.removeFirst(), end: 400)
            (reads, woken) = (reads + 1, woken + finished.woken.count)
            inFlight += finished.starts
        }
        #expect(woken == 10_000 && reads < 20)
    }
}
