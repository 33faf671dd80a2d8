import ApplicationKit
import Logging
import StormoClient
import Synchronization
import Wire
import WireTransport

/// Follows `fleet_history` for those who look back: reads what it needs for the last hour once, then what comes.
final class FleetHistory: Sendable {
    /// Pauses after a failure, in ms.
    private static let pauseMs: ClosedRange<UInt64> = 500...10_000

    private let client: StormoClient
    private let logger: Logger
    private let timeline = Mutex(FleetTimeline())

    init(client: StormoClient, logger: Logger) {
        self.client = client
        self.logger = logger
    }

    /// Looks at the past.
    func look<Result: Sendable>(_ body: (borrowing FleetTimeline) -> Result) -> Result {
        timeline.withLock { body($0) }
    }

    /// Follows until the task is cancelled.
    func run() async {
        try? await untilReachable(pausesMs: Self.pauseMs, logger, level: .debug) {
            // It does not exist before a dispatcher has run.
            guard let topic = try await client.topic(FleetNames.fleetHistory) else {
                throw FleetStoreError.notFound("topic:\(FleetNames.fleetHistory)")
            }
            let spanMs = FleetTimeline.spanMs + FleetHistoryRecord.cityEveryMs
            let since = UInt64(max(0, Int64(ApplicationClock.nowMs) - spanMs))
            var positions: [UInt32: Offset] = [:]
            for partition in 0..<topic.configuration.partitions {
                positions[partition] = try await client.find(topic.name, partition: partition, .time(since))
                    .offset
            }
            timeline.withLock { $0 = FleetTimeline() }
            try await TopicTail(client: client, topic: topic.name, logger: logger).run(
                from: positions, start: .earliest
            ) { [self] records, _ in
                for record in records {
                    guard let record = FleetHistoryRecord(record.record) else { continue }
                    timeline.withLock { $0.handle(record) }
                }
            }
        }
    }
}
