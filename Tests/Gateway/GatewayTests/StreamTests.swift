import JSON
import Testing
import Wire

@testable import Gateway

struct ServerSentEventTests {
    /// Parses a stream as the HTML standard says, far enough for what is written here.
    private func events(_ bytes: [UInt8]) -> [(id: String, name: String, data: String)] {
        var events: [(id: String, name: String, data: String)] = []
        var id = ""
        var name = ""
        var data: [String] = []
        for line in String(decoding: bytes, as: UTF8.self).split(
            omittingEmptySubsequences: false, whereSeparator: \.isNewline)
        {
            if line.isEmpty {
                if !data.isEmpty { events.append((id, name, data.joined(separator: "\n"))) }
                name = ""
                data = []
            } else if let colon = line.firstIndex(of: ":"), colon != line.startIndex {
                var value = line[line.index(after: colon)...]
                if value.first == " " { value = value.dropFirst() }
                switch line[..<colon] {
                case "id": id = String(value)
                case "event": name = String(value)
                case "data": data.append(String(value))
                default: break
                }
            }
        }
        return events
    }

    @Test func whatIsWrittenReadsBack() throws {
        let documents = ["{\"a\":1}", "{\n \"a\" :\r\n [1,\r2]\n}", "\"line\\nbreak: x\"", "1"]
        var bytes = ServerSentEvent.opening(id: "p0") + ServerSentEvent.comment
        for (index, document) in documents.enumerated() {
            ServerSentEvent.append(id: "p\(index + 1)", name: "drone", json: Array(document.utf8), to: &bytes)
        }
        #expect(events(bytes).first.map { [$0.id, $0.name] } == ["p0", "position"])
        let events = events(bytes).dropFirst()
        #expect(events.map(\.id) == ["p1", "p2", "p3", "p4"])
        #expect(events.allSatisfy { $0.name == "drone" })
        for (event, document) in zip(events, documents) {
            #expect(try JSONValue(parsing: Array(event.data.utf8)) == JSONValue(parsing: Array(document.utf8)))
        }
    }

    @Test func positionsReadBack() throws {
        let position = StreamPosition(incarnation: 0xDEAD_BEEF, offsets: [[12, 0, .max], [], [7]])
        #expect(StreamPosition(position.text, topics: 3) == position)
        #expect(StreamPosition(position.text, topics: 2) == nil)
        #expect(position.text.utf8.allSatisfy { $0 > 0x20 && $0 < 0x7F })
        for bad in ["", "x", "1-2-", "1--zz!-", "1-1..2--", "-1-1-1"] {
            #expect(StreamPosition(bad, topics: 3) == nil, "\(bad)")
        }
    }

    @Test func distances() {
        let early = StreamPosition(incarnation: 1, offsets: [[1, 5], [0]])
        let late = StreamPosition(incarnation: 1, offsets: [[4, 5, 2], [1]])
        #expect(early.distance(to: late) == 6)
        #expect(late.distance(to: early) == 0)
    }
}

struct StreamFeedTests {
    private let present = StreamPosition(incarnation: 1, offsets: [[1_000_000, 20]])

    @Test(arguments: ["2-a.k", "nonsense", "1-0.0", "1-zzzzz.k"])
    func positionsThatCannotBeResumedAreReset(id: String) {
        #expect(StreamFeed.resumable(id, at: present, recordsMax: 50_000) == nil)
    }

    @Test(arguments: [999_998, 1_000_000, 1_000_002] as [Offset])
    func aPositionNearThePresentIsResumed(offset: Offset) {
        let last = StreamPosition(incarnation: 1, offsets: [[offset, 20]])
        #expect(StreamFeed.resumable(last.text, at: present, recordsMax: 50_000) == last)
    }
}
