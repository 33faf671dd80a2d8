@testable import Stormo

/// A disk whose syncs a test delays and releases while the process runs.
struct DelayedSyncs {
    private let library: PreloadedLibrary
    private let directory: TestDirectory
    private let control: String

    /// The delay is read again during a sync, so that a hung one ends when the test says so.
    private static let source = """
        #define _GNU_SOURCE
        #include <stdio.h>
        #include <stdlib.h>
        #include <sys/syscall.h>
        #include <unistd.h>

        static long delay_ms(void) {
            long ms = 0;
            FILE *file = fopen(getenv("SYNC_DELAY_FILE"), "r");
            if (file && fscanf(file, "%ld", &ms) != 1) ms = 0;
            if (file) fclose(file);
            return ms;
        }

        int fdatasync(int file) {
            for (long waited = 0; waited < delay_ms(); waited += 10) usleep(10000);
            return syscall(SYS_fdatasync, file);
        }

        """

    init(in directory: TestDirectory) async throws {
        self.directory = directory
        library = try await PreloadedLibrary("syncs", Self.source, in: directory)
        control = directory.newPath("sync-delay")
    }

    var environment: [String: String] { library.environment.merging(["SYNC_DELAY_FILE": control]) { $1 } }

    func delay(byMs milliseconds: Int) async throws {
        let script = "echo \(milliseconds) > \(control).new && mv \(control).new \(control)"
        try await runCommand(["/bin/sh", "-c", script], in: directory)
    }
}
