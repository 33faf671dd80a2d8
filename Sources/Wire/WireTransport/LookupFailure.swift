/// Why a host name did not resolve to an address.
package struct LookupFailure: Error, Hashable, Sendable, CustomStringConvertible {
    /// What went wrong.
    package enum Cause: Hashable, Sendable {
        /// The resolver answered that the name has no address.
        case unknownName
        /// The resolver could not answer, for the reason that the system gives.
        case resolverFailed(String)
        /// The lookup was still running when the caller stopped waiting.
        case timedOut(milliseconds: Int64)
    }

    package let host: String
    package let cause: Cause

    package init(host: String, cause: Cause) {
        self.host = host
        self.cause = cause
    }

    /// One clause that names DNS and the host.
    package var description: String {
        switch cause {
        case .unknownName: "DNS has no address for '\(host)'"
        case .resolverFailed(let reason): "the DNS lookup of '\(host)' failed: \(reason)"
        case .timedOut(let milliseconds): "the DNS lookup of '\(host)' got no answer within \(milliseconds) ms"
        }
    }
}
