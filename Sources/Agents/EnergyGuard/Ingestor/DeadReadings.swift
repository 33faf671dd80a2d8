import ApplicationKit
import Logging
import StormoClient
import Wire

/// Publishes records that cannot be parsed as readings to the dead-letter topic. They are not retried: parsing would fail again.
/// An error of the cluster is thrown, and the batch is retried.
struct DeadReadings {
    let store: EnergyStore
    /// The consumer group that could not use them.
    let group: String
    let logger: Logger

    func send(_ dead: [IngestPlan.DeadRecord], of records: [PositionedRecord]) async throws(ClientError) {
        guard !dead.isEmpty else { return }
        try await store.cluster.publish(
            EnergyTopics.deadReadings, Self.letters(dead, of: records, group: group))
        logger.warning(
            "records that are no readings went to \(EnergyTopics.deadReadings)",
            metadata: ["records": "\(dead.count)", "first": "\(dead[0].reason)"])
    }

    /// The records as they came, with where they stood and why.
    static func letters(_ dead: [IngestPlan.DeadRecord], of records: [PositionedRecord], group: String) -> [Record] {
        dead.map { dead in
            let found = records[dead.index]
            return DeadLetter(
                topic: EnergyTopics.readings, position: found.position, group: group, attempts: 1, reason: dead.reason
            ).record(of: found.record)
        }
    }
}
