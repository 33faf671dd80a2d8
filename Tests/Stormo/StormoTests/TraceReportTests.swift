import Testing
import Wire

@testable import Commands
@testable import Stormo

/// What `stormo trace` prints of recorded spans.
@Suite struct TraceReportTests {
    private func span(_ id: UInt64, ms: UInt64, _ place: String, _ name: String, _ detail: String = "") -> Span {
        Span(
            trace: TraceID(high: 1, low: 1), id: id, parent: id - 1, startUs: 1_000_000, durationUs: ms * 1_000,
            place: place, name: name, detail: detail)
    }

    @Test func `a slow request names the nodes that were asked`() {
        let spans = [span(1, ms: 410, "gw", "PUT /kv/a"), span(2, ms: 400, "gw", "writeRequest → n3, n1")]
        let slow = SlowRequests(spans, TopicNames([]), limit: 5)
        #expect(slow.requests.map(\.node) == ["gw"] && slow.requests.map(\.asked) == [["n1", "n3"]])
        #expect(slow.lines(columns: nil)[1].hasSuffix("gw → n1, n3"))
    }

    @Test func `keys and names cannot control the terminal or add lines`() {
        let text = "k\u{1B}[2J\r\n\u{9B}"
        let spans = [span(1, ms: 400, text, text, text)]
        let waterfall = Waterfall(spans, TopicNames([]))
        let list = SlowRequests(spans, TopicNames([]), limit: 5)
        for lines in [waterfall.lines(columns: 200), list.lines(columns: nil)] {
            #expect(lines.last?.contains(#"k\x1B[2J\r\n"#) == true)
            #expect(!lines.joined().unicodeScalars.contains { $0.properties.generalCategory == .control })
        }
        #expect(waterfall.rows.first?.detail == text, "JSON keeps the text as it is")
    }
}
