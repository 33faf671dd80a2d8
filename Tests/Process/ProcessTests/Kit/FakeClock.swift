import Glibc

@testable import CommandKit
@testable import Stormo

/// A clock that a test sets, for processes that the test starts. (libfaketime cannot: it moves the environment at its start,
/// and Swift finds a program's arguments from there.)
struct FakeClock {
    private let library: PreloadedLibrary
    private let file: String

    /// Why there is none; nil when there is.
    static var obstacle: String? { PreloadedLibrary.obstacle }

    /// Only what the clock says is wrong, not how time passes.
    private static let source = """
        #define _GNU_SOURCE
        #include <fcntl.h>
        #include <stdlib.h>
        #include <sys/mman.h>
        #include <sys/syscall.h>
        #include <sys/time.h>
        #include <time.h>
        #include <unistd.h>

        static volatile int *ahead;

        __attribute__((constructor)) static void begin(void) {
            const char *path = getenv("FAKE_CLOCK");
            int file = path ? open(path, O_RDONLY | O_CLOEXEC) : -1;
            if (file < 0) return;
            void *bytes = mmap(0, 2 * sizeof *ahead, PROT_READ, MAP_SHARED, file, 0);
            if (bytes != MAP_FAILED) ahead = bytes;
            close(file);
        }

        int clock_gettime(clockid_t clock, struct timespec *time) {
            int result = syscall(SYS_clock_gettime, clock, time);
            if (result == 0 && ahead && (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE)) time->tv_sec += *ahead;
            if (result == 0 && ahead && clock == CLOCK_BOOTTIME) time->tv_sec += ahead[1];
            return result;
        }

        int gettimeofday(struct timeval *time, void *zone) {
            struct timespec now;
            int result = clock_gettime(CLOCK_REALTIME, &now);
            time->tv_sec = now.tv_sec;
            time->tv_usec = now.tv_nsec / 1000;
            return result;
        }

        """

    /// A clock that is right.
    init(in directory: TestDirectory) async throws {
        library = try await PreloadedLibrary("clock", Self.source, in: directory)
        file = try directory.file("clock", "\0\0\0\0\0\0\0\0")
    }

    /// Sets it, under processes that run too.
    func set(aheadBySeconds seconds: Int32, suspendedSeconds: Int32 = 0) throws {
        // In place: they have mapped the file.
        let descriptor = open(file, O_WRONLY | O_CLOEXEC)
        defer { close(descriptor) }
        guard pwrite(descriptor, [seconds, suspendedSeconds], 8, 0) == 8 else {
            throw WaitedInVain(description: "\(file): \(Files.text(ofError: errno))")
        }
        // A real suspension also takes some monotonic time, and a node looks for one once in each millisecond of that.
        if suspendedSeconds != 0 { usleep(2_000) }
    }

    /// What a process needs to have it.
    var environment: [String: String] { library.environment.merging(["FAKE_CLOCK": file]) { $1 } }
}
