import ApplicationKit
import EnergyGuardRules
import Logging
import StormoClient
import Synchronization
import Wire

/// The limits, silences, holidays and factors in force. A detector reads them for each batch of readings; they are parsed when they have changed.
final class RulesInForce: Sendable {
    private struct Found: Sendable {
        let rules: BuildingRules
        let thresholds: Ballot?
        let silences: Ballot?
        let calendar: Ballot?
        let factors: Ballot?
    }

    private let store: EnergyStore
    private let initialThresholds: Thresholds?
    private let logger: Logger
    private let last = Mutex<Found?>(nil)

    /// - Parameter initialThresholds: what counts while nobody has set any.
    init(store: EnergyStore, initialThresholds: Thresholds?, logger: Logger) {
        self.store = store
        self.initialThresholds = initialThresholds
        self.logger = logger
    }

    /// Reads the rules that are in force now.
    func read() async throws(ClientError) -> BuildingRules {
        let found = try await find()
        last.withLock { $0 = found }
        return found.rules
    }

    private func find() async throws(ClientError) -> Found {
        let keys = [EnergyKeys.thresholds, EnergyKeys.silences, EnergyKeys.calendar, FactorIndex.key]
        let stored = try await pipelined(keys, inFlightMax: keys.count) {
            key throws(ClientError) in try await self.store.documents.value(at: key)
        }
        let known = last.withLock { $0 }
        if let known, [known.thresholds, known.silences, known.calendar, known.factors] == stored.map({ $0?.version }) {
            return known
        }
        var rules = known?.rules ?? BuildingRules()
        var thresholds = known?.thresholds
        if known == nil || thresholds != stored[0]?.version {
            let current = try await store.thresholds()
            thresholds = current.version
            rules.thresholds = thresholds == nil ? initialThresholds ?? current.thresholds : current.thresholds
            logger.info(
                "thresholds in force", metadata: ["version": "\(thresholds.map(\.description) ?? "default")"])
        }
        let silences = try store.documents.decode(SilencesDocument.self, stored[1]?.value, EnergyKeys.silences)
        rules.silences = (silences?.silences ?? []).map(\.silence)
        if known?.calendar != stored[2]?.version { rules.calendar = try store.calendar(from: stored[2]?.value) }
        rules.factors = try store.documents.decode(FactorIndex.self, stored[3]?.value, FactorIndex.key)?.byFloor ?? [:]
        return Found(
            rules: rules, thresholds: thresholds, silences: stored[1]?.version, calendar: stored[2]?.version,
            factors: stored[3]?.version)
    }
}
