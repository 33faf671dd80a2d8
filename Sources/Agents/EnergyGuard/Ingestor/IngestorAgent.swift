import ApplicationKit
import ServiceLifecycle
import Settings

/// `stormo agent ingestor`.
enum IngestorAgent: Agent {
    static let name = "ingestor"
    static let summary = "Write readings into each floor's latest and history."
    static let settings = EnergyGuardSettings.shared + ownSettings
    static let ownSettings = [keptFloors.definition, ingestDelay.definition, OriginalEnergy.indexSize.definition]

    static let keptFloors = Setting.floors(
        .energy, "kept-floors",
        "Floors whose history is kept. Default: floors 0 to 2000, and others while there are fewer than 2000. Each reading of theirs is a key."
    )
    static let ingestDelay = Setting.duration(
        .energy, "ingest-delay", default: "10s", in: 0...60_000,
        "How long readings of many meters that report at once may wait until they are in the history and on the page, so that "
            + "alerts do not wait behind their writes. Alerts are never delayed; 0 writes readings as fast as possible."
    )

    static func service(_ context: AgentContext) throws(ConfigurationError) -> any Service {
        var configuration = IngestorConfiguration()
        configuration.keptFloors = try context.settings.optional(keptFloors)
        var shared = try EnergyAgentSettings(context.settings)
        shared.ingestDelayMs = Int64(clamping: try context.settings.value(ingestDelay))
        let store = EnergyStore(client: context.client, settings: shared, logger: context.logger)
        let ingestor = Ingestor(store: store, configuration: configuration, logger: context.logger)
        context.statistics.add { ingestor.statistics }
        let indexSize = try context.settings.value(OriginalEnergy.indexSize)
        return ClosureService {
            let sizing = Task {
                try await untilReachable(pausesMs: store.settings.pausesMs, context.logger) {
                    try await store.setIndexSize(indexSize)
                }
            }
            defer { sizing.cancel() }
            try await ingestor.run(consuming: context.client)
        }
    }
}
