package import Wire
import WireTransport

/// What `stormo up` keeps in its data directory, so that a second start goes on where the first one was, and so that
/// other commands find the cluster and its processes.
package struct UpState: Codable, Sendable, Hashable {
    /// A running child.
    package struct Process: Codable, Sendable, Hashable {
        /// Its name.
        package var name: String
        /// Its process id.
        package var pid: Int32

        package init(name: String, pid: Int32) {
            self.name = name
            self.pid = pid
        }
    }

    /// Number of this format; another one is refused.
    static let currentFormat = 1

    /// Number of the format.
    package var format = UpState.currentFormat
    /// Name of the cluster.
    package var cluster: String
    /// Port of each node on 127.0.0.1.
    package var nodePorts: [Int]
    /// Port of each gateway on 127.0.0.1.
    package var gatewayPorts: [Int]
    /// The supervisor's process id, while it runs.
    package var supervisor: Int32?
    /// The children that run.
    package var processes: [Process] = []

    /// The state of a cluster whose processes do not run yet.
    package init(cluster: String, nodePorts: [Int], gatewayPorts: [Int]) {
        self.cluster = cluster
        self.nodePorts = nodePorts
        self.gatewayPorts = gatewayPorts
    }

    /// Where the nodes are.
    package var seeds: [HostPort] { nodePorts.map { HostPort(host: "127.0.0.1", port: $0) } }
}

/// The data directory of `stormo up`.
package struct UpDirectory: Sendable {
    /// From the root.
    package let path: String

    /// The directory of a path, which need not exist.
    package init(path: String) { self.path = Files.absolute(path) }

    /// The file of ports and processes.
    package var statePath: String { "\(path)/up.json" }
    /// The file of the cluster secret.
    package var secretPath: String { "\(path)/secret" }
    /// What an earlier start left; nil when there was none.
    package func state() throws(FileError) -> UpState? {
        let bytes: [UInt8]
        // A megabyte is a thousand times what it takes.
        do { bytes = try Files.read(statePath, bytesMax: 1 << 20) } catch {
            if Files.exists(statePath) { throw error }
            return nil
        }
        let state: UpState
        do { state = try JSONText.decode(UpState.self, bytes) } catch {
            throw FileError(
                path: statePath, reason: "is not what `stormo up` writes; move it away, or use another --data")
        }
        guard state.format == UpState.currentFormat else {
            throw FileError(
                path: statePath,
                reason:
                    "has format \(state.format), this version knows \(UpState.currentFormat); use the version that made it"
            )
        }
        return state
    }
}
