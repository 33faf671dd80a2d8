import Synchronization

/// The newest report of a watch, for when it ends.
final class LastReport: Sendable {
    private let held = Mutex<ServiceLevelReport?>(nil)

    var value: ServiceLevelReport? { held.withLock { $0 } }

    func set(_ report: ServiceLevelReport) { held.withLock { $0 = report } }
}
