import Glibc
import JSON
import Testing
import Wire
import WireProbe

@testable import CommandKit
@testable import Commands
@testable import Stormo

/// The parts of `stormo wire`, `stormo trace` and `stormo debug` that need no cluster.
struct WireCommandTests {
    @Test func aReplayHasWhatCameAfterALostPacket() throws {
        var writer = CaptureWriter()
        let packets = (1...3 as ClosedRange<UInt32>).map { number -> [UInt8] in
            var encoder = FrameEncoder()
            encoder.append(
                .readRequest(ReadRequest(key: Key("k\(number)"), consistency: .quorum)), requestID: RequestID(number),
                time: .zero, epoch: .none)
            let bytes = encoder.output.bytes
            return writer.packets(
                bytes, count: bytes.count, from: .init("10.0.0.1:5000"), to: .init("10.0.0.2:7400"),
                timeUs: UInt64(number))
        }
        let path = "/tmp/stormo-replay-\(getpid()).pcap"
        defer { unlink(path) }
        try Files.write(path, CaptureWriter.beginning + packets[0] + packets[2])
        let found = try ReplayedRequests.read(path, withWrites: false)
        let keys = found.requests.map { request in
            if case .readRequest(let read) = request.message { "\(read.key)" } else { "" }
        }
        #expect(keys == ["k1", "k3"] && found.skipped.isEmpty)
    }

    @Test func fieldsAreGivenByNameOrAsJSON() throws {
        let value = try MessageArguments.value([
            "key=a=b", "change.kind=put", "change.ttl_ms=5000", "change.value=7 up",
        ])
        let expected = try JSONValue(
            parsing: Array(#"{"key":"a=b","change":{"kind":"put","ttl_ms":5000,"value":"7 up"}}"#.utf8))
        #expect(value == expected)
        #expect(try MessageArguments.value([#"{"key":"a"}"#]) == JSONValue(parsing: Array(#"{"key":"a"}"#.utf8)))
        #expect(try MessageArguments.value([]) == JSONValue(parsing: Array("{}".utf8)))
        for wrong in [["key"], ["=a"], ["a=1", "a=2"], ["a=1", "a.b=2"], ["{", "a=1"], ["{"]] {
            #expect(throws: MessageError.self, "\(wrong)") { try MessageArguments.value(wrong) }
        }
    }

    private static func span(
        _ id: UInt64, under parent: UInt64, _ place: String, _ startUs: UInt64, _ durationUs: UInt64
    ) -> Span {
        Span(
            trace: TraceID(high: 0, low: 1), id: id, parent: parent, startUs: 1_000_000 + startUs,
            durationUs: durationUs,
            place: place, name: "part \(id)", detail: "topic \(TopicID(7))")
    }

    @Test func theClocksOfHostsAreBroughtTogether() {
        // The clock of n2 is five seconds ahead.
        let spans = [
            Self.span(1, under: 0, "gateway", 0, 10_000), Self.span(2, under: 1, "n1", 2_000, 6_000),
            Self.span(3, under: 2, "n2", 5_003_000, 2_000), Self.span(4, under: 3, "n2", 5_003_500, 1_000),
            Self.span(2, under: 1, "n1", 2_000, 6_000),
        ]
        let rows = Waterfall(spans, TopicNames()).rows
        #expect(rows.map(\.depth) == [0, 1, 2, 3] && rows.map(\.startMs) == [0, 2, 4, 4.5])
        let lines = Waterfall(spans, TopicNames()).lines(columns: 100)
        #expect(lines[0].hasSuffix("10.0 ms in all") && lines.count == 6)
    }

    @Test func partsWhoseCauseIsNotKnownStandAtTheTop() {
        let rows = Waterfall(
            [
                Self.span(1, under: 9, "n1", 0, 10), Self.span(2, under: 2, "n1", 5, 10),
                Self.span(3, under: 1, "n1", 6, 1),
            ],
            TopicNames()
        ).rows
        #expect(rows.first?.name == "part 1" && rows.count == 2, "one that causes itself is no part of the tree")
    }

    @Test func archivesHaveTheFormOfUstar() {
        var archive = TarArchive(directory: "d", timeMs: 1_000)
        archive.add("a.txt", Array("hello".utf8))
        let bytes = archive.bytes
        #expect(bytes.count == 512 + 512 + 1_024)
        #expect(String(decoding: bytes[..<7], as: UTF8.self) == "d/a.txt")
        #expect(String(decoding: bytes[257..<262], as: UTF8.self) == "ustar")
        #expect(String(decoding: bytes[124..<135], as: UTF8.self) == "00000000005")
        var header = Array(bytes[..<512])
        let sum = String(decoding: header[148..<154], as: UTF8.self)
        for index in 148..<156 { header[index] = 0x20 }
        #expect(UInt64(sum, radix: 8) == header.reduce(0) { $0 + UInt64($1) })
    }

    @Test func theBusiestOfAllNodesComeFirst() {
        func counts(_ key: String, _ frames: UInt64, elapsedMs: UInt64) -> Counts {
            Counts(
                elapsedMs: elapsedMs, skipped: frames,
                counts: [
                    .init(kind: .key, name: Array(key.utf8), frames: frames, bytes: frames * 10, error: 0),
                    .init(kind: .type, name: Array("32".utf8), frames: frames, bytes: frames * 10, error: 0),
                ])
        }
        // Half of the frames were not looked at.
        let report = TopReport(
            [counts("a", 100, elapsedMs: 1_000), counts("b", 300, elapsedMs: 2_000)], TopicNames(), lines: 5)
        #expect(report.keys.map(\.name) == ["b", "a"] && report.keys.map(\.framesPerSecond) == [300, 200])
        #expect(report.messages.map(\.name) == ["readRequest"] && report.messages[0].framesPerSecond == 500)
        #expect(report.seenPercent == 50)
        #expect(report.lines(columns: 80).allSatisfy { $0.count <= 130 })
    }
}
