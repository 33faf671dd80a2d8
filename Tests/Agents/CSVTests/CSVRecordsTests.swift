import CSV
import Testing

struct CSVRecordsTests {
    private func records(_ text: String) -> [CSVRecords.Record] {
        Array(CSVRecords(Array(text.utf8), separator: UInt8(ascii: ",")))
    }

    @Test(arguments: ["\n", "\r\n", "\r"])
    func `a quoted field holds separators, quotes and line breaks`(end: String) {
        let read = records(["\"a,", "\"\"b\"\"\", 1", "c,2"].joined(separator: end))
        #expect(read.map(\.fields) == [["a,\n\"b\"", "1"], ["c", "2"]])
        #expect(read.map(\.line) == [1, 3] && read.map(\.isTerminated) == [true, false])
    }

    @Test func `a quote that is never closed marks its own record only`() {
        #expect(records("5\" pipe,1\n\"open,2\nc,3\n").map(\.hasUnclosedQuote) == [false, true, false])
    }
}
