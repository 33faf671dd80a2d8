import Settings
import StormoClient
import Wire

/// Compares the cluster's time with the hosts' clocks. `ClockComparison` compares the hosts with each other.
package struct ClusterTimeHealth {
    package private(set) var problems: [Problem] = []
    package private(set) var notes: [String] = []

    /// Compares the nodes' statistics on their clocks.
    package init(_ answers: ClusterAnswers) {
        let nodes = answers.reportingNodes
        func reports(_ statistic: Statistic) -> [(name: String, ms: UInt64)] {
            nodes.compactMap { node in node.statistics[statistic].flatMap { $0 > 0 ? (node.name, $0) : nil } }
        }
        if let leapMs = reports(.clockLeap).map(\.ms).max() {
            let waitMs = reports(.clockLeapWait).map(\.ms).min() ?? 0
            add(
                "the clocks of most hosts have leapt by \(Self.text(leapMs)), and schedules and records with a date wait for them for another \(Self.text(waitMs))",
                fix: "set them right (NTP) before then, or run 'stormo clock confirm' if they are right")
        }
        for (name, _) in reports(.clockUnknown) {
            add(
                "\(name) has reached too few nodes since its start to learn the cluster's time",
                fix: "start the others, or run 'stormo clock confirm' if its host's clock is right")
        }
        for (name, aheadMs) in reports(.clockAheadAlone) {
            add(
                "\(name) has run \(Self.text(aheadMs)) ahead of the other nodes, and does not serve until that time has come",
                fix: "wait, or start a new node and run 'stormo ring replace \(name) NEW-NODE'")
        }
        if let leadMs = reports(.clockLead).map(\.ms).max() {
            notes.append(
                "the clocks were ahead, so versions are \(Self.text(leadMs)) ahead of the time of day: a schedule from that time "
                    + "pauses until it is put again, or, if it has fired, until it is deleted and put")
        }
        if let lagMs = reports(.clockLag).map(\.ms).max() {
            notes.append("the clocks were behind, so versions are \(Self.text(lagMs)) behind the time of day")
        }
    }

    private mutating func add(_ text: String, fix: String) { problems.append(Problem(.wrongClock, text, fix: fix)) }

    private static func text(_ ms: UInt64) -> String { ClockComparison.text(ms) }
}
