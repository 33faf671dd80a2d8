import Testing
import Wire

/// The placement of a new topic is the oracle for topics that have gone through changes of the ring.
@Suite struct ResizedPlacementTests {
    private typealias Present = PartitionPlacement.Present

    private static func create(
        _ topic: Int, count: Int, factor: Int, turn: UInt64, _ places: [PartitionPlacement.Place]
    )
        -> [Present]
    {
        (0..<count).map { index in
            Present(
                id: PartitionID(topic: TopicID(UInt64(topic)), index: UInt32(index)),
                replicas: PartitionPlacement.initialReplicas(turn: turn + UInt64(index), factor: factor, over: places),
                factor: factor)
        }
    }

    /// The sum of the squared counts, which is least for an even spread.
    private static func unevenness(_ items: [some Hashable]) -> Int {
        Dictionary(grouping: items) { $0 }.values.reduce(0) { $0 + $1.count * $1.count }
    }

    private static func move(_ partitions: inout [Present], over places: [PartitionPlacement.Place], movesMax: Int) {
        let changes = PartitionPlacement.changes(of: partitions, over: places, movesMax: movesMax)
        for (id, replicas) in changes {
            for index in partitions.indices where partitions[index].id == id { partitions[index].replicas = replicas }
        }
    }

    @Test(arguments: 0..<UInt64(60)) func `each topic is as separated and even as a new one`(seed: UInt64) {
        var random = SplitMix64(seed: seed)
        var hosts: [[RingMember]] = []
        var lastID: UInt64 = 0
        func addHost(zones: Int) {
            let (name, zone) = ("h\(lastID)", "z\(Int.random(in: 0..<zones, using: &random))")
            hosts.append(
                (1...(seed % 3 == 0 ? Int.random(in: 1...3, using: &random) : 1)).map { number in
                    lastID += 1
                    return RingMember(
                        id: NodeID(lastID), name: seed % 3 == 0 ? "\(name)@\(number)" : name, address: "", zone: zone,
                        virtualNodes: 1)
                })
        }
        func currentPlaces() -> [PartitionPlacement.Place] {
            PartitionPlacement.places(of: RingLayout(spreading: hosts.flatMap(\.self), replicationFactor: 3))
        }
        for _ in 0..<3 { addHost(zones: 1) }
        var partitions: [Present] = []
        for topic in 0..<5 {
            let (count, factor) = ([1, 3, 8, 16][Int(random.next() % 4)], [1, 2, 3, 3, 3, 5][Int(random.next() % 6)])
            partitions += Self.create(topic, count: count, factor: factor, turn: random.next() >> 1, currentPlaces())
        }
        for _ in 0..<6 {
            for _ in 0...random.next() % 3 {
                if hosts.count > 2, random.next() % 3 == 0 {
                    hosts.remove(at: Int.random(in: hosts.indices, using: &random))
                } else {
                    addHost(zones: 1 + Int(seed % 4))
                }
            }
            let places = currentPlaces()
            // The next change may meet moves that are unfinished.
            guard random.next() % 3 != 0 else {
                Self.move(&partitions, over: places, movesMax: 4)
                continue
            }
            Self.move(&partitions, over: places, movesMax: .max)
            #expect(PartitionPlacement.changes(of: partitions, over: places, movesMax: 1).isEmpty, "it comes to rest")
            let byNode = Dictionary(uniqueKeysWithValues: places.map { ($0.node, $0) })
            for topic in Dictionary(grouping: partitions, by: \.id.topic).values {
                let new = Self.create(9, count: topic.count, factor: topic[0].factor, turn: random.next() >> 1, places)
                for (old, new) in zip(topic, new) {
                    #expect(Set(old.replicas.map { byNode[$0]?.host }).count == new.replicas.count)
                    #expect(
                        Self.unevenness(old.replicas.map { byNode[$0]?.zone })
                            == Self.unevenness(new.replicas.map { byNode[$0]?.zone }))
                }
                #expect(Self.unevenness(topic.flatMap(\.replicas)) <= Self.unevenness(new.flatMap(\.replicas)))
            }
        }
    }

    @Test func `doubling the nodes moves half of each topic and no more`() {
        let places = (1...6).map { PartitionPlacement.Place(node: NodeID($0), zone: "") }
        var partitions = (0..<16).flatMap { Self.create($0, count: 8, factor: 3, turn: 0, Array(places[..<3])) }
        Self.move(&partitions, over: places, movesMax: .max)
        for topic in Dictionary(grouping: partitions, by: \.id.topic).values {
            #expect(Dictionary(grouping: topic.flatMap(\.replicas)) { $0 }.values.map(\.count) == [4, 4, 4, 4, 4, 4])
        }
        #expect(partitions.flatMap(\.replicas).count { $0.rawValue > 3 } == 16 * 12)
    }
}
