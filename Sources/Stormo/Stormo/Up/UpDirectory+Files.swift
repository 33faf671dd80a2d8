import CommandKit

/// The files that only `stormo up` itself uses.
extension UpDirectory {
    /// Locked by the `stormo up` that runs over this directory.
    var lockPath: String { "\(path)/up.lock" }
    /// Locked as long as a child of any `stormo up` over this directory lives: children inherit the lock.
    var childrenLockPath: String { "\(path)/children.lock" }
    /// The file of the token that may do everything at the gateways.
    var adminTokenPath: String { "\(path)/admin-token" }
    /// The configuration of the load balancer.
    var balancerPath: String { "\(path)/haproxy.cfg" }
    /// See ``UpZone``.
    var zonePath: String { "\(path)/time-zone" }
    /// The directory of the logs.
    var logsPath: String { "\(path)/logs" }

    /// The log of a child.
    func logPath(_ child: String) -> String { "\(logsPath)/\(child).log" }

    /// The data of a node.
    func nodePath(_ child: String) -> String { "\(path)/\(child)" }

    /// Keeps the state.
    func save(_ state: UpState) throws(FileError) {
        try Files.replace(statePath, with: JSONText.bytes(state))
    }

    /// The logs of a few runs before are kept beside the new one; older ones go, so that logs do not grow without bound.
    func rotateLog(_ child: String) {
        let path = logPath(child)
        for number in (1..<Self.earlierLogsMax).reversed() {
            Files.rename("\(path).\(number)", to: "\(path).\(number + 1)")
        }
        Files.rename(path, to: "\(path).1")
    }

    /// Logs of earlier runs that are kept of each process: after an incident people start it more than once.
    private static let earlierLogsMax = 5
}
