/// How a cluster is, in a word.
package enum Severity: String, Encodable, Sendable, Comparable {
    /// All is well.
    case ok
    /// Something needs action; all data can be used.
    case degraded
    /// Some data cannot be read or written.
    case down

    private var rank: Int32 {
        switch self {
        case .ok: 0
        case .degraded: 1
        case .down: 2
        }
    }

    /// The exit code of commands that report it.
    package var exitCode: Int32 { rank }

    /// The worse is greater.
    package static func < (a: Severity, b: Severity) -> Bool { a.rank < b.rank }

    /// That of the worst problem.
    package static func worst(_ problems: [Problem]) -> Severity { problems.map(\.kind.severity).max() ?? .ok }
}
