import StormoClient
import Testing

@testable import CommandKit
@testable import Commands
@testable import Stormo

/// What `stormo topic publish` says when some records are in the topic and others are not.
@Suite struct PublishFailureTests {
    private func outcome(_ count: Int, _ failures: [PublishOutcome.Failure]) -> PublishOutcome {
        PublishOutcome(places: (0..<count).map { .init(partition: 0, offset: UInt64($0)) }, failures: failures)
    }

    @Test func `it names the lines that are not in the topic`() throws {
        let partly = outcome(
            9,
            [
                .init(records: [8], error: .outcomeUnknown("silence")),
                .init(records: [0, 2, 3, 4], error: .noQuorum("few")),
            ])
        let failure = try #require(PublishFailure(partly, after: 100, unit: "lines"))
        #expect(
            failure.description
                == "lines 101, 103-105 are not in the topic (no quorum: few); lines 109 may be in the topic "
                + "(outcome unknown: silence); nothing after 109 was sent")
        #expect(CommandExit.code(of: failure) == 3 && CommandExit.line(of: failure) == failure.description)
    }

    @Test func `a publish of which nothing is in the topic has just failed`() {
        let none = PublishOutcome(count: 3, error: .noQuorum("few"))
        #expect(PublishFailure(none, after: 0, unit: "lines") == nil)
        // But not when lines before them are in it.
        #expect(PublishFailure(none, after: 1, unit: "lines")?.description.hasPrefix("lines 2-4 are not") == true)
        #expect(PublishFailure(outcome(3, []), after: 1, unit: "lines") == nil)
    }

    @Test func `a long list is cut`() {
        let text = PublishFailure.runs(Array(stride(from: 1, through: 201, by: 2)))
        #expect(text.hasPrefix("1, 3, 5") && text.hasSuffix("99 and 51 more"), "\(text)")
    }
}
