import StormoClient
import Synchronization
import Testing
import Wire

@testable import CommandKit
@testable import Commands
@testable import Stormo

@Suite struct KeyImportTests {
    private static let nowMs: UInt64 = 1_769_847_330_250

    private func lines(_ texts: String...) -> [[UInt8]] { texts.map { Array($0.utf8) } }

    private func read(_ line: String) throws -> ImportedKey? {
        try ImportedKey(line: 1, KeyDocument(Array(line.utf8)), as: .text, nowMs: Self.nowMs)
    }

    /// The writes of an import, in the order in which they were begun.
    private final class Writes: Sendable {
        private let begun = Mutex<[ImportedKey]>([])
        var all: [ImportedKey] { begun.withLock { $0 } }

        func note(_ key: ImportedKey) { begun.withLock { $0.append(key) } }
    }

    @Test(
        arguments: [
            ([0x6B], [0x76]), ([0xFF, 0x01], [0xC3, 0x00, 0x0A]), (Array("è/\u{0}\n".utf8), []),
            (Array("k".utf8), Array(#"{"a":"\n\u0000"}"#.utf8)),
        ] as [([UInt8], [UInt8])])
    func `what is printed as a line can be imported as it was`(_ key: [UInt8], _ value: [UInt8]) throws {
        let version = Ballot(time: HybridTime(1), node: NodeID(2))
        let cell = Cell(version: version, base: nil, content: .value(value), expiryMs: Self.nowMs + 60_000)
        var line = JSONText.line(PrintedKey(Key(key), VersionedValue(cell)))
        #expect(line.popLast() == 0x0A && !line.contains(0x0A))
        let again = try #require(try ImportedKey(line: 7, KeyDocument(line), as: .text, nowMs: Self.nowMs))
        #expect(again.key.bytes == key && again.value == value && again.ttlMs == 60_000 && again.line == 7)
    }

    @Test func `keys expire when they would have`() throws {
        #expect(try read(#"{"key":"k","value":"v"}"#)?.ttlMs == nil)
        #expect(try read(#"{"key":"k","value":"v","expires_at":"2026-01-31T08:15:30.250Z"}"#) == nil)
        #expect(try read(#"{"key":"k","value":"v","expires_at":"2026-01-31T08:15:30.251Z"}"#)?.ttlMs == 1_000)
        #expect(try read(#"{"key":"k","value":"v","expires_at":"9999-01-31T08:15:30Z"}"#)?.ttlMs == 3_653 * 86_400_000)
    }

    @Test(arguments: [
        ("[", "no document of 'kv scan -o jsonl'"), (#"{"value":"v"}"#, "neither \"key\""),
        (#"{"key":"k","version":"1"}"#, "--keys-only"), (#"{"key":"","value":"v"}"#, "an empty key"),
        (#"{"key":"\u0000lock/a","value":"v"}"#, "the system's own"), (#"{"key":"k","value":1}"#, "value"),
        (#"{"event":"delete","key":"k","version":"1"}"#, "a 'delete' of 'kv watch'"),
        (#"{"key":"k","value":"v","expires_at":"soon"}"#, "RFC 3339"), (#"{"key":"k","value_base64":"%"}"#, "base 64"),
        (#"{"key":"k","value":"\#(String(repeating: "x", count: 1 << 20))x"}"#, "1048577 bytes"),
    ])
    func `a line that cannot be imported says why`(_ line: String, _ words: String) {
        let error = #expect(throws: MalformedDocument.self) { _ = try read(line) }
        #expect(error?.description.contains(words) == true, "\(error?.description ?? "")")
    }

    @Test func `lines that fail are named and the others imported`() async throws {
        let writes = Writes()
        var keys = KeyImport { key in
            writes.note(key)
            if key.key == Key("bad") { throw ClientError.noQuorum("1 of 3") }
            return key.key != Key("there")
        }
        let problems = await keys.take(
            lines(
                #"{"key":"a","value":"1"}"#, "{", "", #"{"key":"bad","value":"2"}"#, #"{"key":"there","value":"3"}"#,
                #"{"key":"old","value":"4","expires_at":"2020-01-01T00:00:00Z"}"#, #"{"key":"b","value":"5"}"#, "\r"),
            nowMs: Self.nowMs)
        #expect(problems.count == 2 && problems[0].hasPrefix("line 2 is no document"), "\(problems)")
        #expect(problems.last == "line 4: no quorum: 1 of 3")
        #expect(keys.report == KeyImportReport(imported: 2, existing: 1, expired: 1, failed: 2))
        #expect(keys.end == nil)
        #expect(keys.failure() == ImportFailed(description: "2 lines were not imported", isPartial: true))
        #expect(keys.report.line == "imported 2 keys, 1 had a value, 1 have expired, 2 failed")
    }

    @Test func `the last line of a key counts`() async {
        let held = Mutex<[Key: [UInt8]]>([:])
        var keys = KeyImport { key in
            // Without an order among them, the first one would often be written last.
            if key.line == 1 { try await Task.sleep(for: .milliseconds(20)) }
            held.withLock { $0[key.key] = key.value }
            return true
        }
        _ = await keys.take(
            lines(#"{"key":"k","value":"1"}"#, #"{"key":"other","value":""}"#, #"{"key":"k","value":"2"}"#), nowMs: 0)
        #expect(held.withLock { $0[Key("k")] } == Array("2".utf8))
        #expect(keys.failure() == nil && keys.report.imported == 3)
    }

    @Test func `another file is noticed at its first line`() async {
        var keys = KeyImport { _ in true }
        let problems = await keys.take(lines("[", "  {", #"{"key":"k","value":"v"}"#), nowMs: 0)
        #expect(problems.count == 1 && keys.end != nil && keys.report.imported == 0)
        #expect(keys.failure()?.isPartial == false)
    }

    @Test func `an import that fails all the time ends, and an unknown outcome is not nothing`() async {
        let writes = Writes()
        var keys = KeyImport { key in
            writes.note(key)
            throw ClientError.outcomeUnknown("no answer")
        }
        let many = (0..<1_000).map { Array(#"{"key":"\#($0)","value":""}"#.utf8) }
        let problems = await keys.take(many, nowMs: 0)
        #expect(writes.all.count == KeyImport.inFlightMax + 1 && problems.count == writes.all.count)
        #expect(keys.end?.contains("stopped at line") == true)
        #expect(keys.failure()?.isPartial == true)
    }
}
