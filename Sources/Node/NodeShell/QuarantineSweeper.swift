import Logging
import NIOPosix
import NodeStorage

/// Deletes damaged data that was moved aside, once the node holds all of it again.
struct QuarantineSweeper {
    private let directory: String
    private let logger: Logger
    private var announced: Set<Quarantine> = []
    private var undeletable: Set<Quarantine> = []

    /// The time between two sweeps.
    static let interval = Duration.seconds(2)

    init(directory: String, logger: Logger) {
        self.directory = directory
        self.logger = logger
    }

    /// Deletes the quarantines for which `hasRecovered` holds.
    mutating func sweep(hasRecovered: (LogEnds) async -> Bool) async {
        for quarantine in (try? Quarantine.all(in: directory)) ?? [] where !undeletable.contains(quarantine) {
            guard let ends = quarantine.ends, await hasRecovered(ends) else {
                guard announced.insert(quarantine).inserted else { continue }
                logger.warning(
                    "\(quarantine.path) holds damaged data that may be the last copy; it stays until this node has verified that it recovered all of it, or you delete it"
                )
                continue
            }
            do {
                try await NIOThreadPool.singleton.runIfActive { try quarantine.delete() }
                announced.remove(quarantine)
                logger.info("\(quarantine.path) is deleted: this node has recovered all that it held")
            } catch {
                undeletable.insert(quarantine)
                logger.warning("\(quarantine.path) is no longer needed but cannot be deleted: \(error)")
            }
        }
    }
}
