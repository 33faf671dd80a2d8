import ApplicationKit
import Testing

@testable import EnergyGuard

struct IndexSizeTests {
    @Test func `the first format stays readable`() throws {
        #expect(try IndexSize.decode(Array(#"{"timestamps":7}"#.utf8), at: IndexSize.key).timestamps == 7)
    }
}
