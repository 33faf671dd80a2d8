extension RecordedMutants {
    /// The result of the search for a scenario that replaces a recorded one.
    package enum Replacement: Equatable, Sendable {
        case found(seed: UInt64, jitter: UInt64)
        /// The scenario fails without the mutation. That is a fault of the core, which no other seed may hide.
        case coreFails(seed: UInt64, jitter: UInt64)
        case notFound
    }

    /// Searches, while `hasTime`, for a scenario that fails a mutant's recorded check and passes without the mutation.
    ///
    /// The order is fixed. The recorded seed under another jitter, whose faults still suit the mutant, takes turns with the next
    /// of `otherSeeds`.
    package func replacement(
        for mutant: String, otherSeeds: some Sequence<UInt64>, hasTime: () -> Bool,
        failedChecks: (_ seed: UInt64, _ jitter: UInt64, _ isMutated: Bool) -> [String]
    ) -> Replacement {
        guard let recorded = seeds[mutant] else { return .notFound }
        guard failedChecks(recorded.seed, recorded.jitter, false).isEmpty else {
            return .coreFails(seed: recorded.seed, jitter: recorded.jitter)
        }
        for (turn, other) in otherSeeds.enumerated() {
            guard hasTime() else { break }
            for (seed, jitter) in [(recorded.seed, UInt64(turn)), (other, 0)]
            where failedChecks(seed, jitter, true).contains(recorded.check) {
                return failedChecks(seed, jitter, false).isEmpty
                    ? .found(seed: seed, jitter: jitter) : .coreFails(seed: seed, jitter: jitter)
            }
        }
        return .notFound
    }
}
