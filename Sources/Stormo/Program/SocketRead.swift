import Glibc

/// Replaces the C library's `read` in this program; it is public so that the optimiser keeps the symbol.
///
/// A connection whose route was removed (`ip route add blackhole`) ends in EINVAL, which read(2) documents only for invalid
/// arguments. SwiftNIO treats that as a bug and ends the process, so every node with a connection to the host would stop.
/// This function reports a lost connection instead.
@_cdecl("read")
public func readReportingLostConnections(
    _ descriptor: Int32, _ bytes: UnsafeMutableRawPointer?, _ count: Int
) -> Int {
    var place = iovec(iov_base: bytes, iov_len: count)
    let result = readv(descriptor, &place, 1)
    guard result < 0, errno == EINVAL else { return result }
    var type: Int32 = 0
    var size = socklen_t(MemoryLayout<Int32>.size)
    let isSocket = getsockopt(descriptor, SOL_SOCKET, SO_TYPE, &type, &size) == 0
    errno = isSocket ? ECONNRESET : EINVAL
    return result
}
