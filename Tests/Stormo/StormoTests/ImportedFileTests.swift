import ArgumentParser
import Synchronization
import Testing
import Wire

@testable import Commands
@testable import Stormo

/// Files for `kv import` and `topic publish` as other programs and editors write them.
@Suite struct ImportedFileTests {
    private struct Outcome {
        var values: [String] = []
        var ttlsMs: [UInt64?] = []
        var problems: [String] = []
        var notes: [String] = []
    }

    /// Imports lines one at a time, as they arrive from a slow pipe.
    private func imported(_ lines: [String], format: ValueFormat? = nil) async -> Outcome {
        let written = Mutex<[ImportedKey]>([])
        var keys = KeyImport(format: format) { key in
            written.withLock { $0.append(key) }
            return true
        }
        var outcome = Outcome()
        for line in lines { outcome.problems += await keys.take([Array(line.utf8)], nowMs: 0) }
        outcome.problems += await keys.take([], nowMs: 0, isLast: true)
        let sorted = written.withLock { $0.sorted { $0.line < $1.line } }
        outcome.values = sorted.map { String(decoding: $0.value, as: UTF8.self) }
        outcome.ttlsMs = sorted.map(\.ttlMs)
        outcome.notes = keys.drainNotes()
        return outcome
    }

    private func items(_ values: String...) -> [String] {
        values.enumerated().map { #"{"key":"k\#($0)","value":\#($1),"version":"1"}"# }
    }

    @Test func `items of the HTTP API keep their JSON types`() async {
        let lines = items(#""true""#, "null", "true", "1.50", #"{"a": [1]}"#, #""hi","value_base64":"aGk=""#)
        let expected = [#""true""#, "null", "true", "1.50", #"{"a": [1]}"#, "hi"]
        let detected = await imported(lines)
        #expect(detected.values == expected && detected.problems.isEmpty)
        #expect(detected.notes.count == 1 && detected.notes[0].hasPrefix("line 3 has the form of the HTTP API"))
        let given = await imported(lines, format: .json)
        #expect(given.values == expected && given.notes.isEmpty)
    }

    @Test func `strings alone are refused unless the format is given or marked`() async {
        let lines = items(#""true""#, #""\"a\"""#)
        let assumed = await imported(lines)
        #expect(
            assumed.values.isEmpty && assumed.problems.count == 1 && assumed.problems[0].contains("bytes or its JSON"))
        let text = await imported(lines, format: .text)
        #expect(text.values == ["true", #""a""#] && text.notes.isEmpty)
        #expect(await imported(items(#""true","values":"text""#, #""\"a\"""#)).values == text.values)
        #expect(await imported(lines, format: .json).values == [#""true""#, #""\"a\"""#])
    }

    @Test func `a JSON value after lines that were stored as text is refused`() async {
        let outcome = await imported([#"{"key":"a","value":"x"}"#, #"{"key":"b","value":true}"#])
        #expect(outcome.values == ["x"])
        #expect(outcome.problems.count == 1 && outcome.problems[0].contains("--values json"))
    }

    @Test func `lines are held back only up to a bound`() {
        var detector = ValueFormatDetector(given: nil)
        let line = Array(items("\"\(String(repeating: "x", count: ValueFormatDetector.heldBytesMax / 8))\"")[0].utf8)
        let released = (0..<9).map { _ in detector.release(after: [line], isEnd: false).count }
        #expect(released == [0, 0, 0, 0, 0, 0, 0, 8, 1] && detector.format == .text)
    }

    @Test func `a time to live is honoured`() async {
        let outcome = await imported(
            items(
                #""v","ttl":60"#, #""v","ttl_sec":1.5"#, #""v","ttl":null"#, #""v","expiresAt":"1970-01-01T00:00:09Z""#),
            format: .text)
        #expect(outcome.ttlsMs == [60_000, 1_500, nil, 9_000])
    }

    @Test(arguments: [
        (#""ttl":"60""#, "number of seconds"), (#""ttl":0"#, "number of seconds"),
        (#""ttl":1e99"#, "number of seconds"),
        (#""TTL":60"#, "unknown field \"TTL\""), (#""expires":1"#, "unknown field"),
        (#""deleted":true"#, "unknown field"),
        (#""value_base64":"aGk=""#, "different values"),
    ])
    func `a field that would change the meaning is never ignored`(_ field: String, _ words: String) async {
        let outcome = await imported([#"{"key":"k","value":"v",\#(field)}"#])
        #expect(outcome.values.isEmpty && outcome.problems.first?.contains(words) == true, "\(outcome.problems)")
    }

    @Test func `other unknown fields are reported once`() async throws {
        let outcome = await imported(items(#""v","comment":1"#, #""w","comment":2"#), format: .text)
        #expect(outcome.values == ["v", "w"])
        #expect(outcome.notes == ["line 1: the field \"comment\" is unknown and is ignored"])
        var input = RecordInput(.documents)
        for _ in 0..<2 { _ = try input.record(Array(#"{"Key":"k","value":"v"}"#.utf8), nowMs: 0) }
        #expect(input.drainNotes() == ["line 1: the field \"Key\" is unknown and is ignored"])
    }

    @Test func `a byte order mark and carriage returns are not data`() async throws {
        #expect(await imported(["\u{FEFF}{\"key\":\"k\",\"value\":\"v\"}\r", "\r"]).values == ["v"])
        var input = RecordInput(.values(key: nil, separator: [0x3A], headers: []))
        let record = try input.record(Array("\u{FEFF}k:a\rb\r".utf8), nowMs: 0)
        #expect(record.key == Array("k".utf8) && record.value == Array("a\rb".utf8))
        let isSkipped = input.skip([0x0D])
        #expect(isSkipped)
    }

    @Test func `plain values stay byte for byte, with a note`() throws {
        var input = RecordInput(.values(key: nil, separator: nil, headers: []))
        #expect(try input.record([0x61, 0x0D], nowMs: 0).value == [0x61, 0x0D])
        #expect(input.drainNotes().first?.contains("carriage return") == true)
    }

    @Test func `a comma before the closing brace is accepted`() async {
        #expect(await imported([#"{"key":"k","value":",}", }"#, #"{"key":"l","value":",}"}"#]).values == [",}", ",}"])
    }

    @Test(arguments: [([0xFF, 0xFE, 0x6B, 0, 0x3A, 0, 0x76, 0], "iconv"), (Array("k:v\rl:w\r".utf8), "with tr")])
    func `UTF-16 and old Mac line ends are refused with the command that converts them`(
        _ line: [UInt8], _ words: String
    ) {
        let error = #expect(throws: ValidationError.self) {
            var input = RecordInput(.values(key: nil, separator: [0x3A], headers: []))
            _ = try input.record(line, nowMs: 0)
        }
        #expect(error?.message.contains(words) == true)
    }
}
