import Glibc

/// What the system has counted for a process (proc(5), `/proc/PID/stat`).
package struct ProcessTimes: Sendable, Hashable {
    /// Processor time, user and system, in microseconds; the system counts in hundredths of a second.
    package var processorUs: UInt64
    /// Memory in use, in bytes.
    package var residentBytes: UInt64

    /// The statistics of a running process; nil when there is none of this id.
    package static func of(_ pid: Int32) -> ProcessTimes? {
        guard let stat = ProcessStat.read("\(pid)") else { return nil }
        return ProcessTimes(
            stat: stat, ticksPerSecond: UInt64(max(1, sysconf(Int32(_SC_CLK_TCK)))),
            pageBytes: UInt64(max(1, sysconf(Int32(_SC_PAGESIZE)))))
    }

    init?(stat: ProcessStat, ticksPerSecond: UInt64, pageBytes: UInt64) {
        // Behind the name: state is field 3, so fields 14, 15 and 24 (utime, stime, rss) are at 11, 12 and 21.
        let fields = stat.fields
        guard fields.count > 21, let user = UInt64(fields[11]), let system = UInt64(fields[12]),
            let pages = UInt64(fields[21])
        else { return nil }
        processorUs = (user + system) * 1_000_000 / ticksPerSecond
        residentBytes = pages * pageBytes
    }
}
