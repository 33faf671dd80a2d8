import NodeCore
import Testing
import Wire

@testable import NodeShell

struct PendingAuditsTests {
    private func entry() throws -> PendingAudits.Entry {
        let request = AdministrativeRequest.of(.forgetMember(ForgetMember(node: "n9")), by: .tool) { "\($0)" }
        return PendingAudits.Entry(client: "tool at h:1", request: try #require(request))
    }

    private func key(_ channel: UInt64) -> RequestTracker.Key {
        RequestTracker.Key(channel: ChannelID(channel), request: RequestID(1))
    }

    @Test(arguments: [
        (Message.done, "forgets the member n9"),
        (.error(ErrorMessage(code: .invalid, detail: "why")), "asked to forget the member n9: refused (why)"),
        (
            .error(ErrorMessage(code: .outcomeUnknown, detail: "why")),
            "asked to forget the member n9: outcome unknown (why)"
        ),
        (
            .writeAnswer(WriteAnswer(applied: false, version: nil, expiryMs: nil, current: nil)),
            "asked to forget the member n9: refused (the condition did not hold)"
        ),
    ])
    func theLineHasTheOutcome(_ response: Message, _ expected: String) throws {
        var audits = PendingAudits()
        let early = audits.add(try entry(), as: key(1))
        let lines = [key(2), key(1), key(1)].map { audits.finish($0, with: response) }
        #expect(early == nil && lines == [nil, "tool at h:1 \(expected)", nil])
    }

    @Test func aRequestThatCannotBeFollowedHasAnUnknownOutcome() throws {
        var audits = PendingAudits()
        let entry = try entry()
        let immediate = (0...PendingAudits.countMax).compactMap { audits.add(entry, as: key(UInt64($0))) }
        let abandoned = audits.abandon(ChannelID(7))
        #expect(immediate.count == 1 && abandoned.count == 1)
        #expect((immediate + abandoned).allSatisfy { $0.contains("outcome unknown") })
    }
}
