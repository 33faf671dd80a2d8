import JSON
import Testing

@testable import Gateway

@Suite struct TransactionDocumentTests {
    @Test(arguments: [
        (#"{"checks":[{"key":"a","absent":true}],"checks":[]}"#, "body"),
        (#"{"writes":[{"key":"a","value":{"n":1,"n":2}},{"key":"b","key":"c","value":1}]}"#, "writes[1]"),
    ])
    func `a repeated member is refused outside values`(text: String, field: String) {
        let problem = #expect(throws: Problem.self) {
            try TransactionDocument.transaction(parsing: Array(text.utf8), nowMs: 0)
        }
        #expect(problem?.errors.map(\.field) == [field])
    }
}
