import Testing

@testable import JSON

struct JSONDocumentTests {
    private struct Meter: Codable, Equatable {
        struct Place: Codable, Equatable { var floor: Int }
        var meterName: String
        var place: Place
    }

    private let meter = Meter(meterName: "a/b", place: .init(floor: 2))

    @Test func equalDocumentsAreEqualBytes() throws {
        #expect(
            String(decoding: try JSONDocument.encode(meter), as: UTF8.self)
                == #"{"meterName":"a/b","place":{"floor":2}}"#)
    }

    @Test func namesInSnakeCaseAreReadBack() throws {
        let bytes = try JSONDocument.encode(meter, names: .snakeCase)
        #expect(String(decoding: bytes, as: UTF8.self).hasPrefix(#"{"meter_name":"#))
        #expect(try JSONDocument.decode(Meter.self, from: bytes, names: .snakeCase) == meter)
    }

    @Test(arguments: [
        (#"{"meterName":"m"}"#, "place is missing"), (#"{"meterName":"m","place":{}}"#, "place.floor is missing"),
        (#"{"meterName":1,"place":{"floor":1}}"#, "meterName is not a String"),
        (#"{"meterName":null,"place":{"floor":1}}"#, "meterName is null"),
    ])
    func problemsNameTheMember(text: String, problem: String) throws {
        let error = try #require(throws: DecodingError.self) {
            try JSONDocument.decode(Meter.self, from: Array(text.utf8))
        }
        #expect(JSONDocument.problem(error) == problem)
    }
}
