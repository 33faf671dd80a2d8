@testable import Stormo

/// A disk that takes its time, for processes that the test starts: each has one of its own.
struct SlowDisk {
    private let library: PreloadedLibrary
    private let bytesPerMs: Int

    /// What was written waits for the next sync; one sync at a time and in the order in which they come, as on a device. A
    /// mutex alone would give the disk to the same thread over and over.
    private static let source = """
        #define _GNU_SOURCE
        #include <stdlib.h>
        #include <sys/syscall.h>
        #include <sys/types.h>
        #include <unistd.h>

        static unsigned long tickets;
        static unsigned long served;
        static long bytes_per_ms;
        static long written;

        __attribute__((constructor)) static void begin(void) {
            const char *rate = getenv("SLOW_DISK");
            if (rate) bytes_per_ms = atol(rate);
        }

        ssize_t pwrite(int file, const void *bytes, size_t count, off_t offset) {
            ssize_t result = syscall(SYS_pwrite64, file, bytes, count, offset);
            if (result > 0) __atomic_add_fetch(&written, result, __ATOMIC_RELAXED);
            return result;
        }

        ssize_t pwrite64(int file, const void *bytes, size_t count, off_t offset) {
            return pwrite(file, bytes, count, offset);
        }

        static int after(int result) {
            unsigned long ticket = __atomic_fetch_add(&tickets, 1, __ATOMIC_SEQ_CST);
            while (__atomic_load_n(&served, __ATOMIC_SEQ_CST) != ticket) usleep(100);
            long bytes = __atomic_exchange_n(&written, 0, __ATOMIC_RELAXED);
            if (bytes_per_ms > 0) usleep(1000 * bytes / bytes_per_ms);
            __atomic_store_n(&served, ticket + 1, __ATOMIC_SEQ_CST);
            return result;
        }

        int fdatasync(int file) { return after(syscall(SYS_fdatasync, file)); }
        int fsync(int file) { return after(syscall(SYS_fsync, file)); }

        """

    /// A disk that takes so many bytes in a millisecond.
    init(bytesPerMs: Int, in directory: TestDirectory) async throws {
        self.bytesPerMs = bytesPerMs
        library = try await PreloadedLibrary("disk", Self.source, in: directory)
    }

    /// What a process needs to have it.
    var environment: [String: String] { library.environment.merging(["SLOW_DISK": "\(bytesPerMs)"]) { $1 } }
}
