import Synchronization

/// The pauses with which a background thread leaves the disk and the CPU to the threads that clients wait for.
final class BackgroundRests: Sendable {
    private let configuration: StorageConfiguration
    private let pausesPerWork: Atomic<Int>
    private let workBeganNs = Atomic<UInt64>(0)

    init(_ configuration: StorageConfiguration) {
        self.configuration = configuration
        pausesPerWork = Atomic(configuration.flushPausesPerWork)
    }

    /// Shortens the pauses from an urgency of a half on, and ends them at three quarters. At 1, writers would have to wait.
    func setUrgency(_ urgency: Double) {
        let most = urgency < 0.5 ? .max : urgency < 0.75 ? 1 : 0
        pausesPerWork.store(min(most, configuration.flushPausesPerWork), ordering: .relaxed)
    }

    func beginWork() { workBeganNs.store(StorageCounters.now(), ordering: .relaxed) }

    /// Calls `pause` with milliseconds if the thread has worked long enough since the last pause.
    func rest(_ pause: (Int) -> Void) {
        let workedMs = Int(clamping: (StorageCounters.now() - workBeganNs.load(ordering: .relaxed)) / 1_000_000)
        guard workedMs >= configuration.flushWorkMs else { return }
        pause(min(workedMs * pausesPerWork.load(ordering: .relaxed), configuration.flushPauseMsMax))
        beginWork()
    }
}
