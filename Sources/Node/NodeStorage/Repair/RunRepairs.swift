import NodeCore
import Wire

/// Takes each damaged range through its repair, one bounded step at a time.
struct RunRepairs {
    /// A damaged range as the present snapshot numbers it.
    struct Target {
        let kind: TreeKind
        let range: Int
        /// Its oldest damaged run, which identifies the repair.
        let run: Extent
    }

    private enum Phase {
        case working(RangeRepair)
        /// The runs are read again at `recheckMs`, because a sector may recover.
        case waiting(RangeRepair, lostKeys: [Key], recheckMs: UInt64)
    }

    /// Each repair reads a whole tree, so beyond this many damaged runs a new copy of the node is cheaper.
    private static let runsMax = 64

    private let context: StorageContext
    private var phases: [Extent: Phase] = [:]
    private var findings: [Extent: String] = [:]
    private(set) var targets: [Target] = []

    init(_ context: StorageContext) { self.context = context }

    /// The keys that must be written again before their ranges can be repaired.
    var lostKeys: [Key] {
        targets.flatMap { target -> [Key] in
            if case .waiting(_, let keys, _)? = phases[target.run] { keys } else { [] }
        }
    }

    /// Takes over what readers have found, and logs each new finding.
    mutating func update(from snapshot: KeySnapshot) {
        let known = exchange(&findings, with: snapshot.files.damagedRuns.retain(in: snapshot.trees))
        targets = []
        defer { phases = phases.filter { [targets] run, _ in targets.contains { $0.run == run } } }
        guard let finding = findings.values.first else { return }
        guard findings.count <= Self.runsMax else { return context.damage.note(.corrupt(finding)) }
        for (run, finding) in findings where known[run] == nil {
            context.log.add("repairs a damaged range of keys: \(finding)")
        }
        for kind in TreeKind.allCases {
            for (number, range) in snapshot.trees[kind].ranges.enumerated() {
                guard let run = range.runs.first(where: isDamaged)?.extent else { continue }
                targets.append(Target(kind: kind, range: number, run: run))
            }
        }
    }

    func isDamaged(_ run: Run) -> Bool { findings[run.extent] != nil }

    func hasWork(for target: Target, nowMs: UInt64) -> Bool {
        guard case .waiting(_, let keys, let recheckMs)? = phases[target.run] else { return true }
        return keys.isEmpty || nowMs >= recheckMs
    }

    /// Strikes the keys of a flushed memtable off the lost ones.
    mutating func recordFlush(of memtable: Memtable) {
        for case (let run, .waiting(let repair, let keys, let recheckMs)) in phases {
            phases[run] = .waiting(repair, lostKeys: keys.filter { !memtable.contains($0) }, recheckMs: recheckMs)
        }
    }

    /// Makes one step, and returns the repair once the range can be rewritten. After an error the repair begins again.
    mutating func advance(_ target: Target, in snapshot: KeySnapshot, vitalKeys: [Key], nowMs: UInt64)
        throws(StoreError)
        -> RangeRepair?
    {
        switch phases.removeValue(forKey: target.run) {
        case nil:
            phases[target.run] = .working(
                try RangeRepair(
                    range: target.range, of: target.kind, in: snapshot, vitalKeys: vitalKeys,
                    mutation: context.configuration.mutation))
        case .working(var repair)? where repair.isSearching:
            do throws(StoreError) { try repair.continueSearch() } catch {
                context.damage.note(error)
                throw error
            }
            phases[target.run] = .working(repair)
        case .working(let repair)?, .waiting(let repair, _, _)?:
            let runs = snapshot.trees[target.kind].ranges[target.range].runs
            let keys = try repair.resolve(runs, files: snapshot.files) { _ in }.lostKeys
            phases[target.run] = .waiting(
                repair, lostKeys: keys, recheckMs: nowMs + context.configuration.setbackPauseMsMax)
            if keys.isEmpty { return repair }
        }
        return nil
    }
}
