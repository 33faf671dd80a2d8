import Testing
import Wire

@testable import Diagnosis

struct OverdueTimersTests {
    private func problems(lateMs: [UInt64], orphans: UInt64 = 0) -> [Problem] {
        Problem.overdueTimers(
            in: lateMs.map {
                NodeStatistics(items: [
                    .init(name: "timer_overdue_ms", value: $0),
                    .init(name: "timer_lanes_without_topic", value: orphans),
                ])
            })
    }

    @Test func `a failover and one outdated replica are no problem, but a deleted topic is`() {
        #expect(problems(lateMs: [4_000, 4_000]).isEmpty && problems(lateMs: [0, 90_000, 0]).isEmpty)
        #expect(problems(lateMs: [11_000, 0, 12_000]).map(\.kind) == [.scheduledOverdue])
        #expect("\(problems(lateMs: [11_000], orphans: 1))".contains("deleted topic"))
    }
}
