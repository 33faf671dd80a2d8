import Glibc

/// A clock that a test sets, for processes that the test starts. (libfaketime cannot: it moves the environment at its start,
/// and Swift finds a program's arguments from there.)
struct FakeClock {
    private let host: PreloadedHost

    /// Why there is none; nil when there is.
    static var obstacle: String? { PreloadedLibrary.obstacle }

    /// A clock that is right.
    init(in directory: TestDirectory) async throws {
        host = try await PreloadedHost(in: directory)
    }

    /// Sets it, under processes that run too.
    func set(aheadBySeconds seconds: Int32, suspendedSeconds: Int32 = 0) throws {
        // The host adds the time that it has slept to the wall clock too.
        try host.set(.clockOffsetSeconds, toBits: UInt32(bitPattern: seconds - suspendedSeconds))
        try host.set(.sleptSeconds, toBits: UInt32(bitPattern: suspendedSeconds))
        // A real suspension also takes some monotonic time, and a node looks for one once in each millisecond of that.
        if suspendedSeconds != 0 { usleep(2_000) }
    }

    /// What a process needs to have it.
    var environment: [String: String] { host.environment }
}
