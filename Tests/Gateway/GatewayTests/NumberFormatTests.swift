import JSON
import Testing

@testable import Gateway

@Suite struct NumberFormatTests {
    private func text(of schema: Schema) -> String {
        var writer = JSONWriter()
        var components: [String: Schema] = [:]
        schema.write(to: &writer, &components)
        return String(decoding: writer.bytes, as: UTF8.self)
    }

    @Test func `an integer has 32 bits only if both of its bounds fit`() {
        #expect(text(of: .whole(-2_147_483_648...2_147_483_647)).contains(#""format":"int32""#))
        let wide: [Schema] = [.whole(0...2_147_483_648), .whole(-2_147_483_649...0), .count, .count.orNull]
        for schema in wide { #expect(text(of: schema).contains(#""format":"int64""#)) }
    }

    @Test func `an integer without bounds keeps its description`() {
        let sum = Schema.whole(Int.min...Int.max).described("A sum.")
        #expect(text(of: sum) == #"{"type":"integer","format":"int64","description":"A sum."}"#)
    }

    @Test func `every other number is a double`() {
        let numbers: [Schema] = [.number, .number(above: 0, upTo: 1), .time]
        for schema in numbers { #expect(text(of: schema).contains(#""type":"number","format":"double""#)) }
    }
}
