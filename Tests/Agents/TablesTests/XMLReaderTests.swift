import Tables
import Testing

struct XMLReaderTests {
    private func events(_ text: String) throws -> [String] {
        var events: [String] = []
        try XMLReader.read(ByteSource(Array(text.utf8)), progress: { _ in }) { event, line in
            switch event {
            case .start(let name, let attributes): events.append("\(line) <\(name) \(attributes["id"] ?? "")")
            case .end(let name, let text): events.append("\(text)</\(name)")
            }
            return true
        }
        return events
    }

    private func problem(_ text: String) -> String {
        #expect(throws: FileProblem.self) { try events(text) }?.description ?? ""
    }

    @Test func namesLoseTheirPrefix() throws {
        #expect(
            try events("<k:a r:id='7'>\n<b>x &amp; <![CDATA[<y>]]></b></k:a>") == [
                "1 <a 7", "2 <b ", "x & <y></b", "</a",
            ])
    }

    @Test func eachLimitIsNamed() {
        #expect(problem("<!DOCTYPE a [<!ENTITY b 'c'>]><a>&b;</a>").contains("DOCTYPE"))
        #expect(problem(String(repeating: "<a>", count: 101)).contains("nests more than 100"))
        #expect(problem("<a b='" + String(repeating: "x", count: 5 << 20)).contains("longer than 4 MiB"))
        #expect(problem("<a>" + (0...10_000).map { "<n\($0)/>" }.joined()).contains("too many"))
    }

    @Test func aTruncatedFileIsToldFromAMalformedOne() {
        #expect(problem("<a><b>1</b><b").hasPrefix("the file is truncated"))
        #expect(problem("<a>\n<b></a>") == "line 2 is not valid XML: mismatched tag")
    }
}
