import NIOCore
import NodeCore
import NodeStorage

/// Starts the journal's syncs when the core demands them. Confined to the event loop.
final class SyncStarter {
    private let eventLoop: any EventLoop
    private let storage: StorageEngine
    private var pause: Scheduled<Void>?

    init(eventLoop: any EventLoop, storage: StorageEngine) {
        self.eventLoop = eventLoop
        self.storage = storage
    }

    /// Commits what is due at the end of a turn.
    func commit(_ demand: SyncDemand) {
        storage.holdsEntries = demand != .now
        storage.commit()
        guard case .afterPause(let us) = demand else { return cancelPause() }
        guard pause == nil, storage.awaitsCommit else { return }
        pause = eventLoop.assumeIsolated().scheduleTask(in: .microseconds(Int64(us))) { [self] in
            pause = nil
            commit(.now)
        }
    }

    func cancelPause() { pause.take()?.cancel() }
}
