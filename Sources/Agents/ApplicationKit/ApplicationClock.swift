package import StormoClient
import Synchronization
import WireTransport

/// The time of day for the applications in this process: the cluster's in an agent or a gateway, so that all of them agree whatever
/// their hosts' clocks show, and the host's elsewhere.
package enum ApplicationClock {
    private static let client = Mutex<StormoClient?>(nil)

    /// In milliseconds since 1970.
    package static var nowMs: UInt64 { client.withLock { $0 }?.timeOfDayMs ?? SystemClock.wallMs }

    /// Takes the time from the process's client from now on.
    package static func follow(_ cluster: StormoClient) { client.withLock { $0 = cluster } }
}
