import Foundation
import Testing
import Wire

@testable import Backup
@testable import CommandKit
@testable import Stormo

/// Files of backups, and what is said of damaged ones.
@Suite struct BackupFormatTests {
    private func directory() -> String {
        FileManager.default.temporaryDirectory.appending(path: "stormo-backup-\(UInt64.random(in: 0 ... .max))").path
    }

    private func items(_ count: Int) -> [KeyPart.Item] {
        (0..<count).map { index in
            let expiryMs: UInt64? = index.isMultiple(of: 3) ? UInt64(index) : nil
            return KeyPart.Item(
                key: Array("key/\(index)".utf8), value: Array("value \(index)".utf8), expiryMs: expiryMs)
        }
    }

    @Test func keysComeBackAsTheyWere() throws {
        var part = KeyPart()
        let all = items(500) + [.init(key: [0, 1], value: [], expiryMs: nil)]
        for item in all {
            let isEnd = part.add(item)
            #expect(!isEnd)
        }
        #expect(part.count == UInt64(all.count))
        #expect(try KeyPart.items(part.encoded) == all)
    }

    /// A change in one place leaves the other parts as they are.
    @Test func partsEndAtTheSameKeysInTheNextBackup() {
        func parts(_ items: [KeyPart.Item]) -> [[UInt8]] {
            var (parts, part) = ([[UInt8]](), KeyPart())
            for item in items where part.add(item) {
                parts.append(part.encoded)
                part = KeyPart()
            }
            return parts + [part.encoded]
        }
        var all = items(120_000)
        for index in all.indices { all[index].value += Array(repeating: UInt8(truncatingIfNeeded: index), count: 60) }
        let before = parts(all)
        all.remove(at: 10)
        let after = parts(all)
        #expect(before.count > 3)
        #expect(Set(before).subtracting(after).count <= 2)
    }

    private func save(_ folder: BackupFolder, _ content: [UInt8]) async throws -> (BackupFolder.Entry, written: UInt64)
    {
        let previous = try? folder.entry(named: nil)
        // All at the same time: names have seconds, and each backup gets one of its own.
        let atMs: UInt64 = 1_000_000
        let (name, path) = try folder.begin(atMs: atMs)
        let writer = PartWriter(path: path, previous: previous.map(PreviousBackup.init))
        var manifest = BackupManifest(cluster: "c", version: "0.1.0", startedMs: atMs)
        manifest.keys = [try writer.write(content, kind: "keys", items: 1)]
        #expect(try folder.entries().whole.allSatisfy { $0.name != name })
        try folder.finish(name, manifest)
        let written = writer.written
        return (try folder.entry(named: name), written)
    }

    @Test func whatHasNotChangedIsStoredOnceAndOutlivesTheFirst() async throws {
        let path = directory()
        defer { Files.removeTree(path) }
        let folder = BackupFolder(path: path)
        let (first, written) = try await save(folder, [1, 2, 3])
        let (second, again) = try await save(folder, [1, 2, 3])
        #expect(written == 3 && again == 0)
        Files.removeTree(first.path)
        #expect(try second.read(second.manifest.keys[0]) == [1, 2, 3])
        #expect(try folder.entries().whole.map(\.name) == [second.name])
    }

    @Test func whatAKilledBackupLeftIsRemoved() async throws {
        let path = directory()
        defer { Files.removeTree(path) }
        let folder = BackupFolder(path: path)
        let (whole, _) = try await save(folder, [1])
        let left = try folder.begin(atMs: 1).path
        #expect(Files.exists(left))
        try folder.claim()
        #expect(!Files.exists(left) && Files.exists(whole.path))
        #expect(throws: FileError.self) { try folder.claim() }
    }

    @Test func whatADiskHasDamagedIsInNoLaterBackup() async throws {
        let path = directory()
        defer { Files.removeTree(path) }
        let folder = BackupFolder(path: path)
        let (first, _) = try await save(folder, [1, 2, 3])
        try Files.write("\(first.path)/\(first.manifest.keys[0].file)", [1, 2, 7])
        let (second, written) = try await save(folder, [1, 2, 3])
        #expect(written == 3)
        #expect(try second.read(second.manifest.keys[0]) == [1, 2, 3])
        // A folder without a readable list hides no other.
        try Files.write("\(first.path)/manifest", [1])
        let (whole, damaged) = try folder.entries()
        #expect(whole.map(\.name) == [second.name] && damaged.count == 1)
        #expect(try BackupFolder(path: second.path).entry(named: nil).name == second.name)
    }

    @Test func everyFlippedBitIsNoticed() async throws {
        let path = directory()
        defer { Files.removeTree(path) }
        let folder = BackupFolder(path: path)
        let (entry, _) = try await save(folder, Array("some keys".utf8))
        for file in ["\(entry.path)/\(entry.manifest.keys[0].file)", "\(entry.path)/manifest"] {
            let whole = try Files.read(file, bytesMax: 1 << 20)
            for index in whole.indices {
                var damaged = whole
                damaged[index] ^= 1 << UInt8(index % 8)
                try Files.write(file, damaged)
                #expect(throws: BackupError.self, "\(file): byte \(index)") {
                    let found = try folder.entry(named: nil)
                    for part in found.manifest.parts { _ = try found.read(part) }
                }
            }
            try Files.write(file, whole)
        }
        #expect(try folder.entry(named: nil).manifest == entry.manifest)
    }

    @Test func aNewerFormatIsNamed() throws {
        let text = Array("stormo-backup 3 0000000000000000\n{}".utf8)
        #expect(throws: BackupError.newer(file: "m", format: 3)) { _ = try BackupManifest(text, path: "m") }
        #expect(throws: BackupError.none(path: "/nonexistent")) {
            _ = try BackupFolder(path: "/nonexistent").entry(named: nil)
        }
    }
}
