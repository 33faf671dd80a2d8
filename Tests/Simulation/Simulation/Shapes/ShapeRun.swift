import NodeCore
import Wire

/// A ring grows and shrinks, and its topic is altered. The partition must then behave like that of a cluster which was founded
/// with the same members and settings.
///
/// That second cluster is the oracle, so the check repeats no formula of the nodes.
final class ShapeRun {
    private var dice: Dice
    private let site: ShapeSite
    private var failures: [Failure] = []
    private var trace: [String] = []
    private let isTracing: Bool

    init(seed: UInt64, isTracing: Bool) {
        var dice = Dice(seed: seed, 0)
        site = ShapeSite(seed: seed, members: dice.pick(1...ShapeSite.nodesMax), settings: Self.drawSettings(&dice))
        self.dice = dice
        self.isTracing = isTracing
    }

    private static func drawSettings(_ dice: inout Dice) -> TopicConfiguration {
        let factor = dice.pick(1...ShapeSite.nodesMax)
        let minimum = dice.chance(0.6) ? 0 : dice.pick(1...factor)
        return TopicConfiguration(partitions: 1, replicationFactor: UInt16(factor), minInSync: UInt16(minimum))
    }

    func run() -> RunResult {
        require(site.publishes(), "the first publish fails")
        for stepsLeft in (0..<dice.pick(1...4)).reversed() where failures.isEmpty {
            [grow, shrink, alter, alterMinimum][dice.pick(0...3)]()
            if dice.chance(0.3) { restartMember() }
            // Without a comparison in between, the next change meets a partition that is still moving.
            if stepsLeft == 0 || dice.chance(0.5) { compareWithNewCluster() }
        }
        return RunResult(failures: failures, digest: site.cluster.answersDigest, trace: trace)
    }

    private func require(_ condition: Bool, check: String = "liveness", _ detail: String) {
        if !condition { failures.append(Failure(check: check, detail: detail)) }
    }

    private func record(_ step: String) {
        if isTracing { trace.append("\(site.cluster.nowMs) ms, members \(site.members): \(step)") }
    }

    /// The new member gets no records at first, as if the log took long to copy.
    private func grow() {
        guard let spare = (0..<ShapeSite.nodesMax).first(where: { !site.members.contains($0) }) else { return shrink() }
        require(site.settle() != nil, "the partition does not settle")
        site.withholdAppends(from: [spare])
        changeRing(.add("n\(spare + 1)"))
        site.cluster.run(forMs: 3 * site.cluster.limits.topics.balanceIntervalMs)
        require(site.publishes(), check: "growth", "publishes fail while the log is copied to n\(spare + 1)")
        site.withholdAppends(from: [])
    }

    private func shrink() {
        guard site.members.count > 1 else { return grow() }
        changeRing(.remove("n\(drawMember() + 1)"))
    }

    private func changeRing(_ change: RingChange) {
        record("\(change)")
        require(site.changeRing(change), "\(change) does not finish")
    }

    private func alter() { apply(Self.drawSettings(&dice)) }

    /// No replica moves, so only the alteration itself can wake the primary.
    private func alterMinimum() {
        var settings = site.settings
        settings.minInSync = UInt16(dice.pick(0...Int(settings.replicationFactor)))
        apply(settings)
    }

    private func apply(_ settings: TopicConfiguration) {
        record("alter from \(site.settings) to \(settings)")
        require(site.alter(to: settings), "the topic cannot be altered")
    }

    private func restartMember() {
        site.cluster.run(forMs: dice.pick(0...600))
        let node = drawMember()
        record("n\(node + 1) restarts")
        site.restart(node)
    }

    private func drawMember() -> Int { site.members[dice.pick(0...site.members.count - 1)] }

    private func compareWithNewCluster() {
        let founded = ShapeSite(seed: dice.number(), members: site.members.count, settings: site.settings)
        guard let expected = founded.fewestAcknowledging(), let found = site.fewestAcknowledging() else {
            return require(false, "a healthy partition takes no records: \(String(describing: site.configuration))")
        }
        let shape = "with \(site.members.count) members and \(site.settings)"
        require(found == expected, check: "shape", "\(shape), a publish needs \(found) replicas, not \(expected)")
        let stored = site.configuration?.minInSync ?? 0
        require(stored == expected, check: "shape", "\(shape), the register has the minimum \(stored), not \(expected)")
    }
}
