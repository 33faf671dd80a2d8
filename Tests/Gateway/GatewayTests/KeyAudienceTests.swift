import StormoClient
import Testing
import Wire

@testable import Gateway

@Suite struct KeyAudienceTests {
    private static let partBytes = 900
    private static let origin = WatchPosition(time: HybridTime(1), after: [], node: NodeID(1))

    private static func view(of key: Key) -> WatchView {
        WatchClientModel.view(of: [NamePattern(bytes: key.bytes, isPrefix: false)])
    }

    /// Keys, a node's reports of them and the streams, whose steps a seed interleaves.
    private struct World {
        struct Stream {
            let key: Key
            var place = KeyPlace(state: nil, isSynced: false)
            /// A read that is on its way.
            var found: Cell??
            var isStale = true
            var isMember = false
            var client = WatchClientModel()
        }

        var random: SplitMix64
        var audience: KeyAudience<Int>
        var time: UInt64 = 1
        var cells: [Key: Cell] = [:]
        var changed: [Key] = []
        /// States that the node has read, and the feed has yet to deliver.
        var reports: [ScanItem] = []
        var streams: [Stream] = []
        var sharedDeliveries = 0

        mutating func draw(_ range: ClosedRange<Int>) -> Int { .random(in: range, using: &random) }

        mutating func write() {
            let key = Key("k\(draw(0...2))")
            time += 1
            if draw(0...5) == 0, let version = cells[key]?.version {
                cells[key] = Cell(version: version, base: nil, content: .tombstone, expiryMs: nil)
            } else {
                let padding = [nil, 700, 1, 2, 3][draw(0...4)]
                cells[key] = WatchClientModel.cell(at: HybridTime(time), padding: padding)
            }
            changed.append(key)
        }

        mutating func report() {
            guard let key = changed.popLast(), let cell = cells[key] else { return }
            reports.append(ScanItem(key: key, cell: cell))
        }

        mutating func deliver() throws {
            guard !reports.isEmpty else { return }
            let outputs = audience.advance(through: [reports.removeFirst()], origin: origin)
            for (text, members) in outputs.deliveries {
                #expect(text.bytes.count <= partBytes)
                if members.count > 1 { sharedDeliveries += 1 }
                for member in members { try streams[member].client.receive(text.bytes) }
            }
            for (member, place) in outputs.released { release(member, at: place) }
        }

        mutating func release(_ member: Int, at place: KeyPlace?) {
            if let place { (streams[member].place, streams[member].isMember) = (place, false) }
        }

        mutating func open() {
            streams.append(Stream(key: Key("k\(draw(0...2))")))
            if audience.attach(to: streams[streams.count - 1].key) { changed.append(streams[streams.count - 1].key) }
        }

        mutating func reconnect(_ member: Int) {
            let (key, client) = (streams[member].key, streams[member].client)
            _ = audience.release(member)
            _ = audience.detach(from: key)
            if audience.attach(to: key) { changed.append(key) }
            let place = KeyPlace(state: client.id.state, isSynced: client.id.position != nil)
            streams[member] = Stream(key: key, place: place, client: client)
        }

        mutating func catchUp(_ member: Int) throws {
            var stream = streams[member]
            defer { streams[member] = stream }
            guard !stream.isMember else { return }
            let view = view(of: stream.key)
            if let cell = stream.found.take() {
                var text = StreamText()
                let bytesMax = draw(1...2) * partBytes
                stream.isStale =
                    stream.place.read(cell, of: stream.key, for: view, origin: origin, into: &text, bytesMax: bytesMax)
                    != nil
                try stream.client.receive(text.bytes)
            } else if stream.isStale {
                stream.found = .some(cells[stream.key])
            } else if case .behind(let cell) = audience.join(member, of: stream.key, view: view, at: stream.place) {
                if let cell { stream.found = cell } else { stream.isStale = true }
            } else {
                stream.isMember = true
            }
        }

        mutating func settleAndCheck() throws {
            while !changed.isEmpty { report() }
            while !reports.isEmpty { try deliver() }
            for member in streams.indices { while !streams[member].isMember { try catchUp(member) } }
            for stream in streams {
                try stream.client.check(against: cells, in: view(of: stream.key))
                guard stream.client.repeats == 0, stream.client.syncs == 1 else { throw StreamViolation("a repeat") }
            }
        }
    }

    private func run(_ seed: UInt64, mutation: AudienceMutation? = nil) throws -> World {
        var world = World(
            random: SplitMix64(seed: seed), audience: KeyAudience(bytesMax: Self.partBytes, mutation: mutation))
        for _ in 0..<6 { world.open() }
        for _ in 0..<400 {
            let member = world.draw(0...world.streams.count - 1)
            switch world.draw(0...24) {
            case 0...2: world.write()
            case 3...6: world.report()
            case 7...10: try world.deliver()
            case 11 where world.streams.count < 12: world.open()
            // Its client has stopped reading.
            case 12: world.release(member, at: world.audience.release(member))
            case 13: world.reconnect(member)
            case 14: try world.settleAndCheck()
            default: try world.catchUp(member)
            }
        }
        try world.settleAndCheck()
        return world
    }

    @Test(arguments: UInt64(1)...25) func `every stream gets exactly what it would get alone`(seed: UInt64) throws {
        #expect(try run(seed).sharedDeliveries > 0)
    }

    @Test(arguments: [AudienceMutation.keyJoinsBehind, .keyIgnoresOwnState])
    func `a broken rule is noticed`(mutation: AudienceMutation) {
        #expect(throws: StreamViolation.self) { for seed in UInt64(1)...25 { _ = try run(seed, mutation: mutation) } }
    }

    @Test(
        arguments: [(nil, ["reset", "synced"]), (3, ["reset", "put", "synced"]), (5, []), (7, ["put"])]
            as [(UInt64?, [String])])
    func `a client whose value has vanished or gone back is reset`(time: UInt64?, events: [String]) {
        var place = KeyPlace(state: KeyState(WatchClientModel.cell(at: HybridTime(5), padding: 1)), isSynced: true)
        var text = StreamText()
        let cell = time.map { WatchClientModel.cell(at: HybridTime($0), padding: 1) }
        _ = place.read(
            cell, of: Key("k"), for: Self.view(of: Key("k")), origin: Self.origin, into: &text, bytesMax: 900)
        let lines = String(decoding: text.bytes, as: UTF8.self).split(separator: "\n")
        #expect(lines.filter { $0.hasPrefix("event: ") } == events.map { "event: \($0)"[...] })
    }

    @Test func `a gateway that knows no sets of keys reads a key's id as the start of a scan`() throws {
        let state = KeyState(WatchClientModel.cell(at: HybridTime(5), padding: nil))
        for known in [state, nil] {
            let text = WatchID(known, origin: Self.origin).text(tag: "t")
            let position = try #require(text.dropFirst(2).split(separator: "+").first.flatMap { WatchPosition($0) })
            #expect(position.after == [] && WatchID(text, tag: "t")?.state == known)
        }
    }
}
