import Glibc
import NodeCore
import Testing
import Wire

@testable import NodeStorage

/// A directory of schema 5 as it was first written. `STORMO_WRITE_FIXTURE=PATH` writes the same content for a later schema.
@Suite(.timeLimit(.minutes(2))) struct StoredFormatTests {
    private static let fixture =
        #filePath.split(separator: "/").dropLast(3).map { "/" + $0 }.joined() + "/Process/Released/storage-5"

    /// The flushes of the fixture, with every kind of row.
    private static let flushes: [[(Key, RegisterState)]] = [
        (0..<300).map { (Key("k\($0)"), state(1, noise(60, seed: $0))) } + [
            (Key("large"), state(2, noise(16 << 10, seed: 1))), (own("hint"), state(3, "")),
        ],
        [
            (Key("k1"), tombstone(5)), (Key("k2"), .empty), (Key("k3"), state(6, "newer")),
            (Key("promised"), RegisterState(promised: ballot(7), accepted: nil)),
        ],
    ]

    private func write(to path: String) throws {
        let test = try TestEngine(TemporaryDirectory()) { ($0.directory, $0.journalSegmentBytes) = (path, 64 << 10) }
        test.apply(.fact(.peers, [7]), .log(partition, facts()), .append(partition, [try batch(0, 5)]))
        for flush in Self.flushes {
            for (key, state) in flush { test.apply(.register(key, state)) }
            test.drain()
        }
        try test.engine.close()
    }

    @Test func `a directory of schema 5 opens whole`() throws {
        if let path = getenv("STORMO_WRITE_FIXTURE") { try write(to: String(cString: path)) }
        let directory = TemporaryDirectory()
        try TemporaryDirectory.copy(Self.fixture, to: directory.path)
        let test = try TestEngine(directory)
        let expected = Dictionary(Self.flushes.joined()) { $1 }
        for (key, state) in expected { #expect(try test.engine.register(key) == state) }
        let ring = try test.engine.registers(in: .all, after: nil, limit: 999, bytesMax: .max).items.map(\.key)
        #expect(ring == expected.filter { !$0.isLocal && $1 != .empty }.keys.sorted { $0.token < $1.token })
        #expect(try test.offsets(from: 0) == [0] && test.engine.fact(.peers) == [7] && test.counted("keys") == 299)
        try test.engine.close()
    }
}
