import NodeCore
import Synchronization

/// What was found wrong with a database or a run, by any thread. The first finding stays: the stored state as a whole
/// is not to be trusted then.
final class DatabaseDamage: Sendable {
    private let first = Mutex<String?>(nil)

    /// What and where, on one line; nil while nothing was found.
    var found: String? { first.withLock(\.self) }

    /// Notes a failure if it means damage.
    func note(_ error: StoreError) {
        guard case .corrupt(let detail, _) = error else { return }
        first.withLock { first in
            if first == nil { first = detail }
        }
    }
}
