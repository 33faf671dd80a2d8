import Foundation
import NodeCore
import TestKit
import Testing
import Wire

@testable import CommandKit
@testable import NodeStorage
@testable import Stormo

/// Data directories of one cluster with content that a test chooses, removed with this object.
final class StoredNodes {
    let path = FileManager.default.temporaryDirectory.appending(path: "stormo-nodes-\(UUID())").path
    let ring: Ring

    init(count: Int = 3, cluster: UInt64 = 1) {
        let members = (1...count).map {
            RingMember(id: NodeID(UInt64($0)), name: "n\($0)", address: "n\($0):7400", zone: "", virtualNodes: 8)
        }
        ring = Ring(
            clusterID: ClusterID(high: 0, low: cluster), epoch: Epoch(1), replicationFactor: 3, members: members)
    }

    deinit { Files.removeTree(path) }

    func directory(_ node: Int) -> String { "\(path)/n\(node)" }

    /// Opens a node's storage, as a running node does.
    func open(_ node: Int) throws -> StorageEngine {
        var configuration = StorageConfiguration(directory: directory(node))
        configuration.journalSegmentBytes = configuration.journalFirstSegmentBytes
        configuration.reserveBytesMax = 0
        return try StorageEngine.open(configuration: configuration) { _ in }
    }

    /// Stores entries in a node's journal. With `isFlushed` they also reach the runs and the topic files.
    func write(_ node: Int, _ entries: [JournalEntry], isFlushed: Bool = false) async throws {
        let store = try open(node)
        try NodeIdentity(
            nodeID: NodeID(UInt64(node)), name: "n\(node)", clusterName: "test", clusterID: ring.clusterID,
            incarnation: 1
        ).store(in: directory(node))
        for entry in [.fact(.ring, ring.encoded)] + entries { _ = store.apply(entry) }
        if isFlushed { store.flush() }
        try await store.waitUntilFlushed()
        try store.close()
    }

    /// Every file of a node with its content.
    func files(_ node: Int) throws -> [String: Data?] {
        let names = try FileManager.default.subpathsOfDirectory(atPath: directory(node))
        return Dictionary(
            uniqueKeysWithValues: names.map { ($0, FileManager.default.contents(atPath: "\(directory(node))/\($0)")) })
    }

    /// Changes one byte of `text` wherever it stands in a node's files whose names end in `suffix`. Returns whether it was found.
    func damage(_ text: String, of node: Int, inFilesEndingIn suffix: String) throws -> Bool {
        var isFound = false
        for case (let name, var content?) in try files(node) where name.hasSuffix(suffix) {
            guard let range = content.range(of: Data(text.utf8)) else { continue }
            content[range.lowerBound] ^= 1
            try content.write(to: URL(filePath: "\(directory(node))/\(name)"))
            isFound = true
        }
        return isFound
    }
}

extension StorageEngine {
    /// Waits until every frozen memtable has reached the runs and the topic files.
    func waitUntilFlushed(sourceLocation: SourceLocation = #_sourceLocation) async throws {
        await eventually("the end of the flush", sourceLocation: sourceLocation) {
            if isFlushing { commit() }
            return !isFlushing
        }
        try #require(!isFlushing, "\(readOnlyReason ?? "no error")", sourceLocation: sourceLocation)
    }
}
