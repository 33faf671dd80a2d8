import Foundation

/// For each broken rule a scenario that notices it, as a file that `stormo-sim mutants --record` writes and the tests read.
package struct RecordedMutants {
    /// Seed, network jitter (see `Reduction`) and check by the name of the rule.
    package var seeds: [String: (seed: UInt64, jitter: UInt64, check: String)] = [:]

    private static let header = "rule,seed,jitter,check"

    /// Nothing yet.
    package init() {}

    /// Reads a file; one that is not there has nothing. Throws what reading throws, and `CocoaError` for other content.
    package init(contentsOf path: String) throws {
        guard FileManager.default.fileExists(atPath: path) else { return }
        let lines = try String(contentsOfFile: path, encoding: .utf8).split(separator: "\n")
        for line in lines.dropFirst() {
            let parts = line.split(separator: ",", omittingEmptySubsequences: false)
            guard parts.count == 4, let seed = UInt64(parts[1]), let jitter = UInt64(parts[2]) else {
                throw CocoaError(
                    .fileReadCorruptFile,
                    userInfo: [
                        NSLocalizedDescriptionKey:
                            "\(path) has a line '\(line)', expected '\(Self.header)': write it with stormo-sim mutants --record"
                    ])
            }
            seeds[String(parts[0])] = (seed, jitter, String(parts[3]))
        }
    }

    /// Returns why a mutant does not count as caught, or nil if it does.
    ///
    /// A catch needs the recorded check to fail with the mutation and every check to pass without it. Otherwise an unrelated
    /// failure of the seed would pass for a catch. `failedChecks` runs a seed and returns the names of the checks that failed.
    package func reasonNotCaught(
        _ mutant: String, failedChecks: (_ seed: UInt64, _ isMutated: Bool) -> [String]
    ) -> String? {
        guard let (seed, _, check) = seeds[mutant] else { return "no seed is recorded" }
        let unmutated = failedChecks(seed, false)
        guard unmutated.isEmpty else { return "seed \(seed) fails without the mutation: \(Self.list(unmutated))" }
        let mutated = failedChecks(seed, true)
        guard !mutated.isEmpty else { return "seed \(seed) passes with the mutation" }
        return mutated.contains(check) ? nil : "seed \(seed) fails \(Self.list(mutated)) instead of '\(check)'"
    }

    private static func list(_ checks: [String]) -> String {
        Set(checks).sorted().map { "'\($0)'" }.joined(separator: ", ")
    }

    /// Writes them in the order of their names. Throws what writing throws.
    package func write(to path: String) throws {
        let lines = seeds.sorted { $0.key < $1.key }.map {
            "\($0.key),\($0.value.seed),\($0.value.jitter),\($0.value.check)"
        }
        try ([Self.header] + lines + [""]).joined(separator: "\n").write(
            toFile: path, atomically: true, encoding: .utf8)
    }
}
