import Glibc

/// A file without a name, which disappears with its last reader. One thread at a time may append to it.
package final class TemporaryFile: Sendable {
    private let file: OpenFile
    private let directory: String

    /// Creates the file in `TMPDIR`, or else in `/var/tmp`, which unlike `/tmp` is not held in memory.
    package init() throws(FileProblem) {
        directory =
            getenv("TMPDIR").map { String(cString: $0) } ?? (access("/var/tmp", W_OK) == 0 ? "/var/tmp" : "/tmp")
        var path = Array("\(directory)/stormo-XXXXXX".utf8CString)
        file = try OpenFile(mkstemp(&path), doing: "create a temporary file in \(directory) (set TMPDIR)")
        unlink(path)
        _ = fcntl(file.descriptor, F_SETFD, FD_CLOEXEC)
    }

    /// The bytes appended so far.
    package var source: ByteSource { ByteSource(file, count: lseek(file.descriptor, 0, SEEK_END)) }

    /// Writes bytes at the end.
    package func append(_ bytes: [UInt8]) throws(FileProblem) {
        var done = 0
        while done < bytes.count {
            done += try OpenFile.retrying("write a temporary file in \(directory) (set TMPDIR)") {
                bytes[done...].withUnsafeBytes { write(file.descriptor, $0.baseAddress, $0.count) }
            }
        }
    }

    /// Appends input that may never end, up to ``TableLimits/pipedBytes``.
    package func append(piped bytes: [UInt8]) throws(FileProblem) {
        guard source.count + bytes.count <= TableLimits.pipedBytes else {
            throw FileProblem("the input is longer than \(TableLimits.pipedBytes >> 30) GiB: save it as a file first")
        }
        try append(bytes)
    }
}
