import Testing

@testable import NodeStorage

@Suite struct KeyActivityTests {
    @Test func `many lookups stop the counting at once, and a quiet second resumes it`() {
        var activity = KeyActivity()
        let samples: [(ms: UInt64, lookups: UInt64)] = [(0, 0), (100, 90), (1_000, 900), (1_500, 900), (2_000, 905)]
        let changes = samples.map { activity.measure(appliedBytes: 0, lookups: $0.lookups, nowMs: $0.ms) }
        #expect(changes == [nil, false, nil, nil, true])
    }

    @Test func `occasional lookups leave a node idle`() {
        var activity = KeyActivity()
        let changes = (0..<UInt64(100)).compactMap { activity.measure(appliedBytes: 0, lookups: $0, nowMs: 100 * $0) }
        #expect(changes.isEmpty)
    }
}
