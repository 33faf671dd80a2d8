/// Variables that are no settings.
package enum InternalVariables {
    /// Set to `stdin` in a child whose standard input ends with its supervisor.
    package static let lifeline = "STORMO_LIFELINE"
    /// Set for the node of a cluster that a client package starts for one test. No other member can exist, so it searches for none.
    package static let throwaway = "STORMO_THROWAWAY"
    /// Set for the children of a `stormo up` that makes the first administrator itself: to the token's file, or else empty.
    package static let demo = "STORMO_DEMO"
    /// Set for the command of `stormo lock`: the lock's name.
    package static let lockName = "STORMO_LOCK_NAME"
    /// Set for the command of `stormo lock`: the fencing token.
    package static let lockToken = "STORMO_LOCK_TOKEN"
    /// Set for the command of `stormo queue work`: the queue and the facts of a message.
    static let ofMessages =
        ["STORMO_QUEUE"]
        + ["ID", "TOPIC", "PARTITION", "OFFSET", "ATTEMPT", "TIMESTAMP", "KEY", "KEY_BASE64", "HEADERS"].map {
            "STORMO_MESSAGE_\($0)"
        }
    /// Those of the project's tests. Who has exported them for `make test` runs `make up` too.
    static let ofTests = [
        "STORMO_BINARY", "STORMO_BUILD_CACHE", "STORMO_LONG", "STORMO_TEST_DATA", "STORMO_PINNED", "STORMO_TESTABLE",
        "STORMO_UNCHECKED_CORE",
    ]
    /// All of them.
    package static let all = [lifeline, throwaway, demo, lockName, lockToken] + ofMessages + ofTests
}
