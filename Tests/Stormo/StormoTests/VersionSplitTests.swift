import Diagnosis
import StormoClient
import Testing
import Wire

@testable import Commands

/// What `stormo status` says when only some hosts are upgraded.
@Suite struct VersionSplitTests {
    private static let byOld =
        "refused this side: 'n' speaks protocol version 1, you speak 2 to 2: run the same release on both sides, or one that lies between them"
    private static let byNew =
        "refused this side: 'n' speaks protocol version 2, you speak 1 to 1: the node 'm' runs 0.8.0 or earlier"

    private let ids: [UInt64] = [1, 2, 3, 4, 5]

    /// Five nodes as the side of n1 sees them.
    private func answers(far: Set<UInt64>, refusal: String, dead: Set<UInt64> = []) -> ClusterAnswers {
        let states = ids.map { ($0, far.union(dead).contains($0) ? MemberState.dead : .alive) }
        var scene = StatusReportTests.Scene(states: Dictionary(uniqueKeysWithValues: states), ringSize: 5)
        for (near, state) in states where state == .alive {
            for node in far { scene.failures[[near, node]] = refusal }
        }
        var answers = scene.answers
        for (node, report) in answers.peers { answers.split.record(report, of: node) }
        return answers
    }

    @Test(arguments: [[5], [4, 5], [2, 3, 4, 5]] as [Set<UInt64>], [true, false])
    func `either side names the older nodes, and advises only their upgrade`(far: Set<UInt64>, isFarOlder: Bool) {
        let report = StatusReport(answers(far: far, refusal: isFarOlder ? Self.byOld : Self.byNew))
        let older = ids.filter { far.contains($0) == isFarOlder }.map { "n\($0)" }.joined(separator: ", ")
        #expect(report.problems.first?.kind == .wrongVersion)
        #expect(report.problems.first?.text.hasPrefix(older + " speak") == true)
        #expect(report.problems.allSatisfy { $0.fix.hasPrefix("upgrade \(older)") && $0.kind != .nodeDown })
        #expect(report.nodes.map(\.state) == ids.map { far.contains($0) ? "wrong_version" : "alive" })
    }

    @Test func `a dead node is still reported, and the older one is not replaced with it`() {
        let problems = StatusReport(answers(far: [5], refusal: Self.byOld, dead: [4])).problems
        #expect(problems.filter { $0.kind == .nodeDown }.map(\.text) == ["n4 is dead"])
        #expect(problems.allSatisfy { !$0.fix.contains("ring replace") })
    }

    @Test func `another failure is no split`() {
        let report = StatusReport(answers(far: [5], refusal: "cannot connect: Connection refused"))
        #expect(report.problems.map(\.kind) == [.nodeDown] && report.nodes.last?.state == "dead")
    }

    @Test func `a refused gateway is a problem`() {
        var scene = StatusReportTests.Scene()
        scene.statistics[2] = ["refuses_gateway_version": 1]
        #expect(scene.report.problems.map(\.kind) == [.wrongVersion])
        #expect(scene.report.problems.first?.fix.hasPrefix("the log of n2 names it") == true)
    }
}
