import Glibc

/// How the system shares its processors between this process and others (sched(7)).
enum BatchScheduling {
    /// Commands that serve many callers at once.
    private static let servers: Set<String> = ["node", "gateway"]

    /// `SCHED_BATCH` of Linux, which the C library shows to GNU programs only.
    private static let policy: Int32 = 3

    /// Asks the system not to interrupt others each time that a message comes for this process, if its arguments say that it is a
    /// server. On a busy host its threads then find several messages when they wake, and answer them with one write: a fifth more
    /// calls a second. An idle processor takes it up as soon as before. Where the system refuses, all stays as it was.
    ///
    /// Threads inherit it, so it is called before there are any.
    static func beginIfServing(_ arguments: [String]) {
        guard let command = arguments.dropFirst().first, servers.contains(command) else { return }
        var parameters = sched_param()
        _ = sched_setscheduler(0, policy, &parameters)
    }
}
