import Testing

@testable import Gateway

struct MediaPreferenceTests {
    @Test(arguments: [
        (nil, false), ("*/*", false), ("text/*", false), ("text/csv", true), ("application/json, text/csv", true),
        ("text/csv;q=0", false), ("text/csv; q=0.5, application/json", false), ("Text/CSV;q=0.9, */*;q=0.1", true),
        ("", false), (";;,", false), ("text/csv;q=x", true),
    ])
    func `a type that is given on request is given to who prefers it`(accept: String?, isGiven: Bool) {
        let preference = MediaPreference(accept)
        #expect(preference.asks(for: "text/csv", insteadOf: "application/json") == isGiven)
    }
}
