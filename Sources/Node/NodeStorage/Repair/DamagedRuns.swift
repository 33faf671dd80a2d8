import Synchronization

/// The runs in which any thread has found damage. After a restart, a read, a merge or the scrub finds them again.
final class DamagedRuns: Sendable {
    private let findings = Mutex<[Extent: String]>([:])

    /// The first finding in each run, which names the file and the place.
    var all: [Extent: String] { findings.withLock { $0 } }

    func record(_ finding: String, in run: Extent) { findings.withLock { $0[run] = $0[run] ?? finding } }

    /// Forgets the runs that the trees have replaced, and returns the others.
    func retain(in trees: RunTrees) -> [Extent: String] {
        guard !all.isEmpty else { return [:] }
        let live = Set(trees.ranges.flatMap(\.runs).map(\.extent))
        return findings.withLock { findings in
            findings = findings.filter { live.contains($0.key) }
            return findings
        }
    }
}
