import Glibc

/// A system call that failed.
package struct SystemError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The error number, as in errno(3).
    package let number: Int32

    package init(number: Int32) { self.number = number }

    package var description: String { Files.text(ofError: number) }
}

/// Reads and writes open descriptors. Both wait where a descriptor is not ready: whether it blocks is shared with all
/// processes that have it, so another one may have switched that off.
package enum Descriptor {
    /// Reads what has come in, up to the size of `buffer`; 0 at the end.
    package static func readSome(_ descriptor: Int32, into buffer: inout [UInt8]) throws(SystemError) -> Int {
        while true {
            let count = buffer.withUnsafeMutableBytes { read(descriptor, $0.baseAddress, $0.count) }
            if count >= 0 { return count }
            try waitAfterError(descriptor, POLLIN)
        }
    }

    /// Writes all bytes.
    package static func writeAll(_ bytes: [UInt8], to descriptor: Int32) throws(SystemError) {
        var written = 0
        while written < bytes.count {
            let count = bytes.withUnsafeBytes { bytes in
                write(descriptor, bytes.baseAddress.map { $0 + written }, bytes.count - written)
            }
            if count >= 0 { written += count } else { try waitAfterError(descriptor, POLLOUT) }
        }
    }

    /// Gives a descriptor back.
    package static func close(_ descriptor: Int32) {
        _ = Glibc.close(descriptor)
    }

    /// Opens those of standard input, output and error that this process was started without. Otherwise the next file or
    /// connection would get their numbers, and what is printed would be written into it. Using them fails.
    package static func reserveStandard() {
        // Opening takes the lowest number that is free. Each is opened for the direction in which nobody uses it.
        for (descriptor, direction) in [(STDIN_FILENO, O_WRONLY), (STDOUT_FILENO, O_RDONLY), (STDERR_FILENO, O_RDONLY)]
        where fcntl(descriptor, F_GETFD) < 0 {
            _ = open("/dev/null", direction)
        }
    }

    /// Returns when a call that has just failed may be tried again; throws when that would not help.
    private static func waitAfterError(_ descriptor: Int32, _ events: Int32) throws(SystemError) {
        let number = errno
        if number == EINTR { return }
        guard number == EAGAIN else { throw SystemError(number: number) }
        var waiting = pollfd(fd: descriptor, events: Int16(events), revents: 0)
        // Whatever it reports, the next try says more.
        _ = poll(&waiting, 1, -1)
    }
}
