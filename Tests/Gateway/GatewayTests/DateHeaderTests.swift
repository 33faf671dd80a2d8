import Testing

@testable import Gateway

struct DateHeaderTests {
    /// The examples of RFC 9110, and the last second of a leap day.
    @Test(arguments: [
        (784_111_777, "Sun, 06 Nov 1994 08:49:37 GMT"), (0, "Thu, 01 Jan 1970 00:00:00 GMT"),
        (1_709_251_199, "Thu, 29 Feb 2024 23:59:59 GMT"),
    ])
    func isWrittenAsHTTPWantsIt(second: Int, text: String) {
        #expect(DateHeader.text(second) == text)
    }
}
