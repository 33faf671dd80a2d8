import ArgumentParser
import Foundation
import Simulation

struct MutantsCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "mutants",
        abstract: "Breaks one rule of the core after the other, and says how many scenarios notice it.",
        discussion: """
            Needs a build with -Xswiftc -DMUTANTS: see `make sim-mutants`. Each rule is looked at from several first seeds; \
            reported is the median of the seeds that it took, all of them, and who noticed it: an invariant or, as "histories", \
            a check of what clients saw.
            """)

    @Option(help: "Rules to break, separated by commas; all when left out.") var only: String?
    @Option(help: "How long to look for each from each first seed, in seconds.") var seconds = 60
    @Option(help: "The seed of the first scenario.") var first: UInt64 = 1
    @Option(help: "From how many first seeds, a million apart.") var starts = 1
    @Flag(help: "Check only what clients see, not the rules inside.") var historiesOnly = false
    @Option(help: "Scenarios at a time.") var jobs = Processors.count
    @Option(help: "A file that takes a failing seed of each rule, for --recorded; lines of rules not looked at stay.")
    var record: String?
    @Option(help: "A file written by --record: each seed must fail its check with the mutation, and pass without it.")
    var recorded: String?

    @Option(help: "With --record: try each rule's recorded seed first, under up to this many network jitters.")
    var jitters: UInt64 = 0
    @Option(help: "With --recorded: seconds that the searches for all missed mutants may take together; 0 for none.")
    var searchSeconds = 300

    func run() async throws {
        #if MUTANTS
            if let recorded { return try await check(RecordedMutants(contentsOf: recorded), from: recorded) }
            var rows = [["rule", "median", "seeds", "seconds", "noticed by"]]
            var missed = 0
            var recorded = try record.map { try RecordedMutants(contentsOf: $0) } ?? RecordedMutants()
            for mutation in try mutations() {
                let started = ContinuousClock.now
                if let record, let seed = recorded.seeds[mutation.name]?.seed,
                    let (jitter, check) = retime(seed, breaking: mutation)
                {
                    recorded.seeds[mutation.name] = (seed, jitter, check)
                    try recorded.write(to: record)
                    Report.say("\(mutation.name)  seed \(seed), jitter \(jitter)  \(check)")
                    continue
                }
                var found: [(seeds: UInt64, seed: UInt64, failure: Failure)?] = []
                for start in 0..<max(starts, 1) {
                    found.append(await look(for: mutation, from: first + UInt64(start) * 1_000_000))
                }
                let caught = found.compactMap { $0 }
                if caught.isEmpty { missed += 1 }
                if let quickest = caught.min(by: { $0.seeds < $1.seeds }) {
                    recorded.seeds[mutation.name] = (quickest.seed, 0, quickest.failure.check)
                    if let record { try recorded.write(to: record) }
                }
                let counts = caught.map(\.seeds).sorted()
                let half = found.count / 2
                rows.append([
                    mutation.name, half < counts.count ? String(counts[half]) : "-",
                    found.map { $0.map { String($0.seeds) } ?? "-" }.joined(separator: " "),
                    String(Int((ContinuousClock.now - started) / .seconds(1))),
                    Set(caught.map { $0.failure.isOfHistories ? "histories (\($0.failure.check))" : $0.failure.check })
                        .sorted().joined(separator: ", "),
                ])
                Report.say(rows[rows.count - 1].joined(separator: "  "))
            }
            print("\n" + Report.table(rows))
            if missed > 0 {
                print("\(missed) rules were broken and nobody noticed")
                throw ExitCode.failure
            }
        #else
            throw ValidationError(
                "this build cannot break rules: build with -Xswiftc -DMUTANTS, as make sim-mutants does")
        #endif
    }

    #if MUTANTS
        /// Runs each mutant's recorded seed with and without the mutation.
        private func check(_ recorded: RecordedMutants, from path: String) async throws {
            let mutations = try mutations()
            let missed = await withTaskGroup(of: (String, String?).self, returning: [String: String].self) { group in
                for mutation in mutations {
                    group.addTask {
                        let jitter = recorded.seeds[mutation.name]?.jitter ?? 0
                        let reason = recorded.reasonNotCaught(mutation.name) { seed, isMutated in
                            Self.failedChecks(seed: seed, jitter: jitter, of: mutation, isMutated: isMutated)
                        }
                        return (mutation.name, reason)
                    }
                }
                return await group.reduce(into: [:]) { $0[$1.0] = $1.1 }
            }
            let outdated = mutations.filter { missed[$0.name] != nil }
            for (name, reason) in missed.sorted(by: { $0.key < $1.key }) { Report.say("\(name): \(reason)") }
            let uncaught = await searchReplacements(for: outdated, in: recorded)
            guard uncaught.isEmpty else {
                print(
                    "\(uncaught.count) of \(mutations.count) mutants were not caught: find other seeds with --only \(uncaught.joined(separator: ",")) --jitters 300 --record \(path)"
                )
                throw ExitCode.failure
            }
            print(
                "\(mutations.count) mutants were caught by their recorded checks, \(outdated.count) of them after a search; every seed passes without its mutation"
            )
        }

        /// Returns the names of the mutants that stay uncaught. Each search has `seconds`, within `searchSeconds` for all.
        private func searchReplacements(for mutations: [Mutant], in recorded: RecordedMutants) async -> [String] {
            let end = ContinuousClock.now + .seconds(searchSeconds)
            return await withTaskGroup(of: [String].self, returning: [String].self) { group in
                for mutation in mutations {
                    group.addTask { [seconds] in
                        let deadline = min(end, ContinuousClock.now + .seconds(seconds))
                        return Self.searchReplacement(for: mutation, in: recorded, until: deadline)
                            ? [] : [mutation.name]
                    }
                }
                return await group.reduce(into: [String]()) { $0 += $1 }.sorted()
            }
        }

        /// Reports the search's result, and returns whether it has caught the mutant.
        private static func searchReplacement(
            for mutation: Mutant, in recorded: RecordedMutants, until deadline: ContinuousClock.Instant
        ) -> Bool {
            let hasTime = { ContinuousClock.now < deadline }
            // The deadline must also end the search for a mutant that no scenario suits.
            let seeds = (UInt64(1)...).lazy.filter {
                !hasTime() || Scenario(seed: $0, Workload(of: mutation)).suits(mutation)
            }
            let result = recorded.replacement(for: mutation.name, otherSeeds: seeds, hasTime: hasTime) {
                failedChecks(seed: $0, jitter: $1, of: mutation, isMutated: $2)
            }
            switch result {
            case .found(let seed, let jitter):
                Report.say("\(mutation.name): caught by seed \(seed) with jitter \(jitter) instead")
                return true
            case .coreFails(let seed, let jitter):
                Report.say("\(mutation.name): the intact core fails seed \(seed) with jitter \(jitter)")
                return false
            case .notFound:
                Report.say("\(mutation.name): the search found no other seed")
                return false
            }
        }

        private static func failedChecks(seed: UInt64, jitter: UInt64, of mutation: Mutant, isMutated: Bool)
            -> [String]
        {
            var reduction = Reduction()
            reduction.jitter = jitter
            let scenario = Scenario(seed: seed, Workload(of: mutation)).reduced(by: reduction)
            let run = { Simulator.run(scenario).failures.map(\.check) }
            return mutation.withRule(isBroken: isMutated, run)
        }

        /// Looks for a jitter under which a seed catches a mutant. Any new message shifts the timing of every scenario, but a
        /// seed's faults still suit its mutant far better than those of a random one.
        private func retime(_ seed: UInt64, breaking mutation: Mutant) -> (jitter: UInt64, check: String)? {
            for jitter in 0..<jitters {
                guard let check = Self.failedChecks(seed: seed, jitter: jitter, of: mutation, isMutated: true).first
                else { continue }
                if Self.failedChecks(seed: seed, jitter: jitter, of: mutation, isMutated: false).isEmpty {
                    return (jitter, check)
                }
                Report.say("seed \(seed) with jitter \(jitter) also fails without \(mutation.name)")
            }
            return nil
        }

        private func mutations() throws -> [Mutant] {
            guard let only else { return Mutant.allCases }
            return try only.split(separator: ",").map { name in
                guard let mutation = Mutant.allCases.first(where: { $0.name == name }) else {
                    let known = Mutant.allCases.map(\.name).joined(separator: ", ")
                    throw ValidationError("there is no rule \(name); there are \(known)")
                }
                return mutation
            }
        }

        /// How many scenarios it takes from a seed on; nil when the time was too short.
        private func look(for mutation: Mutant, from first: UInt64) async -> (UInt64, UInt64, Failure)? {
            let started = ContinuousClock.now
            let batch = Batch(
                first: first, count: .max / 2, jobs: jobs, checksInvariants: !historiesOnly,
                workload: Workload(of: mutation), isWanted: { $0.suits(mutation) })
            var noticed: (UInt64, UInt64, Failure)?
            await mutation.whileBroken {
                _ = await batch.run { seed, result in
                    if let failure = result.failures.first {
                        if Self.failedChecks(seed: seed, jitter: 0, of: mutation, isMutated: false).isEmpty {
                            noticed = (seed - first + 1, seed, failure)
                        } else {
                            Report.say("seed \(seed) also fails without \(mutation.name), so it is no catch")
                        }
                    }
                    return noticed == nil && ContinuousClock.now - started < .seconds(seconds)
                }
            }
            return noticed
        }
    #endif
}
