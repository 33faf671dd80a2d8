import JSON
import StormoClient
import Testing
import Wire

@testable import Gateway

struct RecordFilterTests {
    private func finds(_ text: String, in value: String) throws -> Bool {
        let encoded = text.utf8.map { "%" + Hex.text([$0]) }.joined()
        let filter = try RecordFilter(Query(Substring("contains=" + encoded)))
        return filter.matches(Record(key: nil, value: Array(value.utf8), timestampMs: 0))
    }

    @Test func `text is found as stored, decoded and partly decoded, also in Base64`() throws {
        let value = #"{"city": "Z\u00fcrich \"HB\" \ud83d\ude86", "path": "a\/b\\u0041"}"#
        for stored in [value, Base64.encode(Array(value.utf8))] {
            for text in [#""city": "Zürich"#, #"Z\u00fc"#, #"Zürich "HB" 🚆"#, #"Zürich \"HB\""#, #"a/b\u0041"#] {
                #expect(try finds(text, in: stored), "\(text)")
            }
            for text in ["zürich", "Zurich", "a/bA"] { #expect(try !finds(text, in: stored), "\(text)") }
        }
    }

    @Test func `invalid escapes stay as they are`() {
        for text in [#"a\"#, #"\u12"#, #"\uzzzz"#, #"\ud83d"#, #"\ude86\ud83d!"#, #"\x"#] {
            #expect(JSONEscapes.decoded(Array(text.utf8)) == Array(text.utf8))
        }
        #expect(JSONEscapes.decoded([]) == nil)
    }
}
