import CommandKit
import Testing
import Wire

@testable import Backup

@Suite struct BackupOwnersTests {
    private let scratch = StoredNodes()

    private func backup(
        of id: String?, atMs: UInt64 = 1, name: String? = nil, cluster: String = "stormo", topic: String? = nil,
        from lineage: [String]? = nil
    ) -> BackupFolder.Entry {
        var manifest = BackupManifest(cluster: cluster, version: "0.5.0", startedMs: atMs)
        manifest.clusterId = id
        manifest.restoredFrom = lineage
        if let topic {
            manifest.topics = [
                .init(
                    name: "t", id: topic, replicationFactor: 1, minInSync: 1, retentionMs: 0, retentionBytes: 0,
                    isCompacted: false, partitions: [])
            ]
        }
        return BackupFolder.Entry(name: name ?? id ?? "old", path: "", manifest: manifest)
    }

    private func strangers(_ backups: BackupFolder.Entry..., lineage: [String] = [], topics: Set<String> = [])
        -> [String]
    {
        BackupOwners(backups).strangers(to: .init(id: "own", name: "stormo", lineage: lineage, ancestorTopics: topics))
            .map(\.name)
    }

    @Test func `only a cluster without any tie to a directory is kept out`() {
        let original = backup(of: "a", topic: "1")
        #expect(strangers() == [])
        #expect(strangers(original) == ["a"])
        #expect(strangers(original, lineage: ["a"]) == [])
        #expect(strangers(original, backup(of: "rehearsal", from: ["a"]), lineage: ["a"]) == ["rehearsal"])
        #expect(strangers(original, backup(of: "b", from: ["a"]), lineage: ["b"]) == [])
        // 0.5.0 stored no lineage.
        #expect(strangers(original, backup(of: "own")) == [])
        #expect(strangers(original, topics: ["1"]) == [])
        #expect(strangers(original, topics: ["2"]) == ["a"])
    }

    @Test func `backups without an id stop no upgraded or restored cluster`() {
        let other = backup(of: nil, cluster: "other")
        #expect(strangers(backup(of: nil)) == [])
        #expect(strangers(other) == ["old"])
        #expect(strangers(other, lineage: ClusterLineage.after(restoring: other.manifest)) == [])
        let salvaged = backup(of: nil, from: ["a"])
        #expect(strangers(backup(of: "a"), lineage: ClusterLineage.after(restoring: salvaged.manifest)) == [])
        #expect(BackupOwners([backup(of: nil, topic: "1"), backup(of: "a", topic: "1")]).newest.count == 1)
        #expect(BackupOwners([backup(of: nil, topic: "1"), backup(of: "a", topic: "2")]).newest.count == 2)
    }

    @Test func `an empty or half restored cluster waits, and a stranger with data is refused`() {
        func decide(data: Bool, restoring: Bool = false, _ strangers: BackupFolder.Entry...) -> SaveDecision {
            SaveDecision(hasData: data, isBeingRestored: restoring, strangers: strangers, path: "/b")
        }
        let other = backup(of: "a")
        #expect(decide(data: true) == .save)
        #expect(decide(data: false) == .wait("the cluster has no keys, topics or queues"))
        #expect(decide(data: true, restoring: true, other) == .wait("a restore has not ended"))
        #expect(decide(data: true, other) == .refuse(.otherClusters(path: "/b", newest: [other.label])))
    }

    @Test func `a second name of a backup does not displace the first`() throws {
        let newest = backup(of: "a", atMs: 3_600_000)
        let backups = [backup(of: "a", name: "1970"), backup(of: "a", name: "latest"), newest]
        #expect(try #require(BackupRetention(argument: "2h")).surplus(of: backups, verified: newest).isEmpty)
    }

    @Test func `a restore goes by the manifests' times, and does not choose between clusters`() throws {
        let folder = BackupFolder(path: "\(scratch.path)/backups")
        func save(_ id: String, atMs: UInt64) throws -> String {
            let name = try folder.begin(atMs: atMs).name
            try folder.finish(name, backup(of: id, atMs: atMs).manifest)
            return name
        }
        let first = try save("a", atMs: 1_000)
        try Files.move("\(folder.path)/\(first)", to: "\(folder.path)/before-upgrade")
        let second = try save("a", atMs: 2_000)
        #expect(try folder.entry(named: nil, ofOneCluster: true).name == second)
        let third = try save("b", atMs: 3_000)
        #expect(throws: BackupError.self) { try folder.entry(named: nil, ofOneCluster: true) }
        #expect(try folder.entry(named: second, ofOneCluster: true).name == second)
        #expect(try folder.entry(named: nil).name == third)
        #expect(folder.newest(ofCluster: "a")?.name == second)
        try Files.write("\(folder.path)/\(third)/manifest", [1])
        #expect(throws: BackupError.self) { try folder.entry(named: nil, ofOneCluster: true) }
    }

    /// Clusters of one name are founded, restored, saved by hand and saved on a schedule, with clocks that differ by hours.
    @Test(arguments: 0..<50 as Range<UInt64>)
    func `no history lets a cluster displace or stop another's backups`(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        func draw(_ count: Int) -> Int { Int(random.next() % UInt64(count)) }
        let retention = try #require(BackupRetention(argument: "2h,2d"))
        var clusters = [BackupOwners.Cluster(id: "first", name: "stormo")]
        var folder = [backup(of: nil)]
        var newestMs: [String: UInt64] = ["name:stormo": 1]
        for step in 1...100 {
            let action = draw(12)
            guard action > 1 else {
                let lineage = action == 0 ? [] : ClusterLineage.after(restoring: folder[draw(folder.count)].manifest)
                clusters.append(.init(id: "c\(step)", name: "stormo", lineage: lineage))
                continue
            }
            let cluster = clusters[draw(clusters.count)]
            let isAdmitted = BackupOwners(folder).strangers(to: cluster).isEmpty
            let ids = Set(folder.compactMap(\.manifest.clusterId))
            #expect(isAdmitted == (ids.contains(cluster.id) || ids.isSubset(of: cluster.lineage)))
            let isByHand = action == 2
            guard isAdmitted || isByHand else { continue }
            let atMs = UInt64((step + draw(20)) * 1_200_000 + step)
            let saved = backup(of: cluster.id, atMs: atMs, name: "\(random.next())", from: cluster.lineage)
            folder.append(saved)
            newestMs[cluster.id] = max(atMs, newestMs[cluster.id] ?? 0)
            let surplus = retention.surplus(of: folder, verified: saved)
            #expect(surplus.allSatisfy { $0.manifest.clusterId == cluster.id && $0.name != saved.name })
            folder.removeAll { surplus.map(\.name).contains($0.name) }
            #expect(folder.count { $0.manifest.clusterId == cluster.id } <= 4)
            #expect(BackupOwners(folder).newest.map(\.manifest.startedMs) == newestMs.values.sorted(by: >))
        }
    }

    @Test func `a lineage is bounded`() {
        let long = backup(of: "a", from: (0..<ClusterLineage.lengthMax).map { "\($0)" })
        let lineage = ClusterLineage.after(restoring: long.manifest)
        #expect(lineage.count == ClusterLineage.lengthMax && lineage.first == "a")
    }
}
