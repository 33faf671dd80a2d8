import NodeCore
import Testing
import Wire

@testable import NodeStorage

@Suite(.timeLimit(.minutes(4))) struct StoredVersionsTests {
    private func content(of path: String) throws -> [String: [UInt8]] {
        var files: [String: [UInt8]] = [:]
        for folder in [path, path + "/journal", path + "/runs"] {
            for name in try PosixDirectory.names(folder) where name != "journal" && name != "runs" {
                files[name] = try read(folder + "/" + name)
            }
        }
        return files
    }

    /// Raises the version at `offset` in a record whose checksum follows its first `count` bytes.
    private func raise(_ bytes: inout [UInt8], record: Int, version offset: Int, count: Int) {
        bytes[record + offset] += 1
        let digest = XXH64.hash(Array(bytes[record..<record + count]))
        bytes.withUnsafeMutableBytes { $0.put(digest, at: record + count) }
    }

    @Test(arguments: ["IDENTITY", "FACTS", "a fact", "journal/0000.journal", "journal/EXTENT", "state.sqlite-wal"])
    func `a directory of a later format is refused and stays as it is`(part: String) throws {
        let running = TemporaryDirectory()
        let test = try TestEngine(running)
        _ = try NodeIdentity.start(in: running.path, name: "n1", clusterName: "test", newNodeID: NodeID(1))
        test.apply(.register(Key("a"), state(1, "one")))
        test.settle()
        try test.engine.close()
        // An open connection keeps its changes in the write-ahead log, as a killed node does.
        let database = try SQLiteDatabase(path: running.path + "/state.sqlite", cacheBytes: 1 << 20)
        if part == "state.sqlite-wal" { try database.execute("PRAGMA user_version = 9") }
        let directory = try running.copy()
        database.close()

        let path = directory.path + "/" + (part == "a fact" ? "FACTS" : part)
        var bytes = try read(path)
        switch part {
        case "IDENTITY", "FACTS": bytes[8] += 1
        case "a fact":
            let facts: [UInt8] = [0, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 200, 0, 0, 0, 0]
            bytes = bytes[..<24] + facts
            bytes.withUnsafeMutableBytes { $0.put(XXH64.hash(facts), at: 16) }
        case "journal/0000.journal": for copy in [0, 4_096] { raise(&bytes, record: copy, version: 8, count: 40) }
        case "journal/EXTENT": raise(&bytes, record: 0, version: 8, count: 32)
        default: break
        }
        try write(bytes, to: path)
        try write([1], to: directory.path + "/RESERVE")
        let before = try content(of: directory.path)
        let error = #expect(throws: StorageOpenError.self) { _ = try TestEngine(directory) }
        #expect(error?.needsOtherVersion == true, "\(String(describing: error))")
        #expect(try content(of: directory.path) == before)
    }
}
