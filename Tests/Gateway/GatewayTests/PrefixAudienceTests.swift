import StormoClient
import Testing
import Wire

@testable import Gateway

@Suite struct PrefixAudienceTests {
    private static let partBytes = 1_500
    private static let views = ["", "a"].map {
        WatchClientModel.view(of: [NamePattern(bytes: Array($0.utf8), isPrefix: true)])
    }

    /// The keys, and the node that watches them: it finds a write some time after a scan can see it.
    private struct Cluster {
        var nowMs: UInt64 = 1_000
        var cells: [Key: Cell] = [:]
        var unfound: [Key] = []
        var node = NodeID(1)
        var since = HybridTime.zero
        var found: [(at: HybridTime, item: ScanItem)] = []

        mutating func stamp() -> HybridTime {
            nowMs += 1
            return HybridTime(milliseconds: nowMs)
        }

        mutating func find(_ key: Key) {
            guard let cell = cells[key], !found.contains(where: { $0.item == ScanItem(key: key, cell: cell) }) else {
                return
            }
            found.removeAll { $0.item.key == key }
            found.append((stamp(), ScanItem(key: key, cell: cell)))
        }

        mutating func restart(at next: NodeID) { (node, since, found) = (next, stamp(), []) }

        mutating func answer(at position: WatchPosition?) -> WatchAnswer {
            if let position, position.node == node, position.isSynced, position.time >= since {
                let due = found.filter { $0.at > position.time }
                let time = due.count > 4 ? HybridTime(due[4].at.rawValue - 1) : stamp()
                return WatchAnswer(
                    isReset: false, items: due.prefix(4).map(\.item),
                    position: WatchPosition(time: time, after: nil, node: node))
            }
            var from = (position?.after == nil ? nil : position) ?? WatchPosition(time: stamp(), after: [], node: node)
            let keys = cells.keys.filter { Key(from.after ?? []) < $0 }.sorted()
            for key in keys.prefix(5) where found.contains(where: { $0.item.key == key }) { find(key) }
            let isRescan = position?.isSynced == true && position?.node == node
            from.after = keys.count > 5 || isRescan ? keys.prefix(5).last?.bytes : nil
            return WatchAnswer(
                isReset: false,
                items: keys.prefix(5).compactMap { key in cells[key].map { ScanItem(key: key, cell: $0) } },
                position: from)
        }
    }

    /// A cluster, a feed and its streams, whose steps a seed interleaves.
    private struct World {
        struct Stream {
            let view: WatchView
            var place: PrefixPlace
            /// A response that is on its way.
            var answer: WatchAnswer?
            var isMember = false
            var client = WatchClientModel()
        }

        var random: SplitMix64
        var audience: PrefixAudience<Int>
        var cluster = Cluster()
        /// What the feed has been sent, and has yet to deliver.
        var parts: [PrefixAudience<Int>.Part] = []
        var streams: [Stream] = []
        var sharedDeliveries = 0

        mutating func draw(_ range: ClosedRange<Int>) -> Int { .random(in: range, using: &random) }

        mutating func write(paddings: [Int?]) {
            let key = Key("\(draw(0...1) == 0 ? "a" : "b")\(draw(0...3))")
            cluster.cells[key] = WatchClientModel.cell(
                at: cluster.stamp(), padding: paddings[draw(0...paddings.count - 1)])
            cluster.unfound.append(key)
        }

        mutating func findAll() { for key in exchange(&cluster.unfound, with: []) { cluster.find(key) } }

        mutating func advanceFeed() throws {
            guard !parts.isEmpty else {
                if let place = audience.place { parts = audience.parts(of: cluster.answer(at: place.position)) }
                return audience.expireRecent()
            }
            let outputs = audience.advance(through: parts.removeFirst())
            for (text, members) in outputs.deliveries {
                #expect(text.bytes.count <= partBytes)
                if members.count > 1 { sharedDeliveries += 1 }
                for member in members { try streams[member].client.receive(text.bytes) }
            }
            for (member, place) in outputs.released { release(member, at: place) }
        }

        mutating func release(_ member: Int, at place: PrefixPlace?) {
            if let place { (streams[member].place, streams[member].isMember) = (place, false) }
        }

        func stream(_ view: WatchView, of client: WatchClientModel) -> Stream {
            let gapStart = client.id.position == nil ? audience.sequence : 0
            return Stream(
                view: view, place: PrefixPlace(at: client.id, remembersAll: false, gapStart: gapStart), client: client)
        }

        mutating func open() { streams.append(stream(views[draw(0...3) / 3], of: WatchClientModel())) }

        /// Meanwhile another gateway may have served the client.
        mutating func reconnect(_ member: Int) throws {
            _ = audience.release(member)
            var elsewhere = stream(streams[member].view, of: streams[member].client)
            if draw(0...1) == 0 {
                var text = StreamText()
                _ = elsewhere.place.read(
                    cluster.answer(at: elsewhere.place.position), for: elsewhere.view, into: &text, bytesMax: .max)
                try elsewhere.client.receive(text.bytes)
            }
            streams[member] = stream(elsewhere.view, of: elsewhere.client)
        }

        mutating func catchUp(_ member: Int) throws {
            var (stream, text) = (streams[member], StreamText())
            guard !stream.isMember else { return }
            let bytesMax = draw(1...3) * partBytes
            if let answer = stream.answer.take() {
                _ = stream.place.read(answer, for: stream.view, into: &text, bytesMax: bytesMax)
            } else {
                switch audience.join(member, view: stream.view, at: stream.place) {
                case .joined, .founded: stream.isMember = true
                case .behind(let events):
                    _ = stream.place.read(events, for: stream.view, into: &text, bytesMax: bytesMax)
                case .apart: stream.answer = cluster.answer(at: stream.place.position)
                }
            }
            try stream.client.receive(text.bytes)
            streams[member] = stream
        }

        mutating func settleAndCheck() throws {
            findAll()
            for _ in 0..<40 {
                try advanceFeed()
                for member in streams.indices { try catchUp(member) }
            }
            for stream in streams {
                guard stream.isMember else { throw StreamViolation("a stream does not join") }
                try stream.client.check(against: cluster.cells, in: stream.view)
            }
        }
    }

    /// In a calm history the node finds writes within a second, and no client stops reading or reconnects.
    private func run(_ seed: UInt64, isCalm: Bool, mutation: AudienceMutation? = nil) throws -> World {
        let audience = PrefixAudience<Int>(bytesMax: Self.partBytes, recentBytesMax: 3_000, mutation: mutation)
        var world = World(random: SplitMix64(seed: seed), audience: audience)
        let paddings: [Int?] = [nil, 1, 2, 3, 4, isCalm ? 5 : 1_400]
        for _ in 0..<10 { world.write(paddings: paddings) }
        for _ in 0..<3 { world.open() }
        for _ in 0..<400 {
            let member = world.draw(0...world.streams.count - 1)
            switch world.draw(0...39) {
            case 0...4: world.write(paddings: paddings)
            case 5...7: if let key = world.cluster.unfound.popLast() { world.cluster.find(key) }
            case 8...17: try world.advanceFeed()
            case 18 where world.streams.count < 8: world.open()
            case 19:
                if isCalm { try world.settleAndCheck() }
                world.cluster.nowMs += 2_000
            case 20 where !isCalm: world.release(member, at: world.audience.release(member))
            case 21 where !isCalm, 22 where !isCalm: try world.reconnect(member)
            case 23 where !isCalm && world.draw(0...3) == 0:
                world.cluster.restart(at: NodeID(world.cluster.node.rawValue + UInt64(world.draw(0...1))))
            case 24 where world.draw(0...1) == 0: try world.settleAndCheck()
            default: for _ in 0..<world.draw(1...3) { try world.catchUp(member) }
            }
        }
        try world.settleAndCheck()
        return world
    }

    @Test func `every stream gets the latest states, and never an older one`() {
        var sharedDeliveries = 0
        for seed in UInt64(1)...60 {
            #expect(throws: Never.self, "seed \(seed)") {
                sharedDeliveries += try run(seed, isCalm: false).sharedDeliveries
            }
        }
        #expect(sharedDeliveries > 200)
    }

    @Test(arguments: UInt64(1)...15) func `streams that keep up get each state once`(seed: UInt64) throws {
        let world = try run(seed, isCalm: true)
        #expect(world.streams.allSatisfy { $0.client.repeats == 0 && $0.client.syncs == 1 })
    }

    @Test func `the feed's scan at another node repeats nothing for streams that began with a scan`() throws {
        let audience = PrefixAudience<Int>(bytesMax: Self.partBytes, recentBytesMax: 3_000)
        var world = World(random: SplitMix64(seed: 1), audience: audience)
        for _ in 0..<3 {
            for _ in 0..<8 { world.write(paddings: [1]) }
            try world.settleAndCheck()
            world.open()
            for _ in 0..<2 {
                try world.settleAndCheck()
                world.cluster.nowMs += 4_000
            }
        }
        try world.settleAndCheck()
        world.cluster.restart(at: NodeID(2))
        try world.settleAndCheck()
        #expect(world.streams.map(\.client.repeats) == [0, 0, 0])
    }

    @Test(arguments: [nil, AudienceMutation.prefixWithholdsRepeats])
    func `a resumed stream gets a state that only the first stream's scan has seen`(mutation: AudienceMutation?) throws
    {
        let audience = PrefixAudience<Int>(bytesMax: Self.partBytes, recentBytesMax: 3_000, mutation: mutation)
        var world = World(random: SplitMix64(seed: 1), audience: audience)
        world.streams = [0, 1].map { _ in world.stream(Self.views[0], of: WatchClientModel()) }
        for _ in 0..<2 { try world.catchUp(1) }
        world.write(paddings: [1])
        for member in [0, 1] { while !world.streams[member].isMember { try world.catchUp(member) } }
        for _ in 0..<2 { try world.advanceFeed() }
        #expect(((try? world.settleAndCheck()) == nil) == (mutation != nil))
    }

    @Test(arguments: [AudienceMutation.prefixJoinsAcrossGap, .prefixSeatsAhead])
    func `a broken rule is noticed`(mutation: AudienceMutation) {
        #expect(throws: StreamViolation.self) {
            for seed in UInt64(1)...200 { _ = try run(seed, isCalm: false, mutation: mutation) }
        }
    }
}
