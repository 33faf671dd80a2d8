import ApplicationKit
import StormoClient
import Synchronization
import Wire

/// Drives one ``PartitionDetector``: one task applies its inputs in order, and each output runs in a child task.
final class PartitionShell: Sendable {
    private let partition: UInt32
    private let effects: DetectorEffects
    /// Nil until the checkpoint has been read.
    private let detector = Mutex<PartitionDetector?>(nil)
    /// The detector bounds its outputs in flight, and so this stream. An output runs in the trace of the input that caused it.
    private let inputs = AsyncStream.makeStream(of: (PartitionDetector.Input, TraceContext?).self)
    private let commits = AsyncStream.makeStream(of: Void.self)

    init(partition: UInt32, effects: DetectorEffects) {
        self.partition = partition
        self.effects = effects
    }

    var isCaughtUp: Bool { detector.withLock { $0?.isReplaying == false } }

    var watchedFloors: [Int] { detector.withLock { $0.map { Array($0.watchedFloors) } ?? [] } }

    func send(_ input: PartitionDetector.Input) { inputs.continuation.yield((input, Tracing.context)) }

    /// Returns when the records may be committed.
    @Sendable func evaluate(_ records: [PositionedRecord]) async throws {
        send(.records(records))
        for await _ in commits.stream { return }
        throw CancellationError()
    }

    /// Runs until the task is cancelled or another writer has changed one of the partition's floors.
    func run(start: Offset, watched: @escaping @Sendable () -> WatchedTime?) async {
        let settings = effects.store.settings
        try? await withThrowingDiscardingTaskGroup { group in
            let checkpoint = try await effects.readCheckpoint(partition: partition)
            detector.withLock {
                $0 = PartitionDetector(
                    partition: partition, start: start, checkpoint: checkpoint, settings: settings,
                    nowMs: EnergyTime.nowMs())
            }
            group.addTask { [self] in
                // A failed output cancels the other children but not the loop below, which ends with its inputs.
                defer { inputs.continuation.finish() }
                // Partitions tick in turn, so that an alert does not queue behind the paced writes of all of them.
                let phaseMs =
                    settings.statesEveryMs * UInt64(partition % settings.partitions) / UInt64(settings.partitions)
                try await Task.sleep(for: .milliseconds(phaseMs))
                await every(ms: settings.statesEveryMs) { send(.tick(watched())) }
            }
            for await (input, trace) in inputs.stream {
                for output in apply(input) {
                    if case .commit = output {
                        commits.continuation.yield()
                        continue
                    }
                    group.addTask { [self] in
                        try await Tracing.with(trace) {
                            if let input = try await effects.perform(output, partition: partition) { send(input) }
                        }
                    }
                }
            }
        }
    }

    private func apply(_ input: PartitionDetector.Input) -> [PartitionDetector.Output] {
        detector.withLock { detector in
            let outputs = detector?.handle(input, nowMs: EnergyTime.nowMs())
            if let counters = detector?.takeCounters() { effects.count(counters) }
            return outputs ?? []
        }
    }
}
