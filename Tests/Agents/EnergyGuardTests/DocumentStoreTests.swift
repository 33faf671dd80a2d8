import ApplicationKit
import ApplicationTestKit
import Logging
import StormoClient
import Testing
import Wire

@Suite struct DocumentStoreTests {
    private struct Tally: Codable, StoredDocument {
        var count = 0
    }

    private let cluster = MemoryCluster()
    private let key = Key("tally:a")
    private var store: DocumentStore { DocumentStore(cluster: cluster, logger: Logger(label: "test")) }

    private func put(_ text: String, at key: Key) async throws {
        try await cluster.put(key, Array(text.utf8), ttlMs: nil, consistency: .quorum)
    }

    private func increment() async throws {
        try await store.update(Tally.self, at: key) { Tally(count: ($0?.count ?? 0) + 1) }
    }

    @Test(arguments: [#"{"count":1,"v":"vv","version":2}"#, #"{ "version" : 10, "count": "another shape" }"#])
    func `a later version is neither absent nor overwritten`(text: String) async throws {
        try await put(text, at: key)
        let refusal = ClientError.laterVersion(key)
        await #expect(throws: refusal) { try await store.read(Tally.self, at: key) }
        await #expect(throws: refusal) { try await increment() }
        await #expect(throws: refusal) { try await store.replace(key, with: Array("{}".utf8), formatVersion: 1) }
        await #expect(throws: refusal) {
            try await store.forEach(Tally.self, in: KeyPages(cluster, prefix: "tally:")) { _, _ in true }
        }
        #expect(try await store.value(at: key)?.value == Array(text.utf8))
    }

    @Test(arguments: [
        (#"{"count":4,"part":{"version":9}}"#, 5), (#"{"count":4,"version":1}"#, 5), ("damaged", 1), ("", 1),
        (#"{"count":4,"subversion":9}"#, 5), (#"{"v"#, 1), (#"{"version""#, 1),
    ])
    func `a known document is changed, and a damaged one replaced`(text: String, count: Int) async throws {
        try await put(text, at: key)
        try await increment()
        #expect(try await store.read(Tally.self, at: key)?.count == count)
    }

    @Test func `a store that refuses damage leaves the damaged value`() async throws {
        try await put("damaged", at: key)
        let strict = DocumentStore(cluster: cluster, refusesDamage: true, logger: Logger(label: "test"))
        let error = await #expect(throws: ClientError.self) {
            try await strict.update(Tally.self, at: key) { _ in Tally() }
        }
        #expect(error?.description.contains("tally:a cannot be read") == true)
        #expect(try await store.value(at: key)?.value == Array("damaged".utf8))
    }

    @Test func `creating a document keeps the one that exists`() async throws {
        #expect(try await store.create(Tally(count: 1), at: key)?.applied == true)
        #expect(try await store.create(Tally(count: 2), at: key)?.applied == false)
        #expect(try await store.read(Tally.self, at: key)?.count == 1)
    }

    @Test func `concurrent changes all count`() async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            for _ in 0..<12 { group.addTask { try await increment() } }
            try await group.waitForAll()
        }
        #expect(try await store.read(Tally.self, at: key)?.count == 12)
    }

    @Test func `a change stops at a conflict, and gives up after its attempts`() async throws {
        try await put("{}", at: key)
        var attempts = 0
        await #expect(throws: ClientError.contended("tally:a")) {
            try await store.change { change throws(ClientError) in
                attempts += 1
                try change.set(Tally(), at: key, if: .absent)
                try change.set(Tally(), at: Key("tally:b"))
            }
        }
        #expect(attempts == 16 && cluster.keys(prefix: "tally:") == ["tally:a"])
    }

    @Test func `a scan crosses pages, skips damage and stops on request`() async throws {
        for count in 1...7 {
            try await put(count == 5 ? "damaged" : #"{"count":\#(count)}"#, at: Key("tally:\(count)"))
        }
        var counts: [Int] = []
        let pages = KeyPages(cluster, prefix: "tally:", after: Array("tally:7".utf8), isDescending: true)
        try await store.forEach(Tally.self, in: pages, pageLimit: 2) { _, tally in
            counts.append(tally.count)
            return tally.count > 2
        }
        #expect(counts == [6, 4, 3, 2])
    }
}
