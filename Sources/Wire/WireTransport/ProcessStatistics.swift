import Glibc
import Synchronization
package import Wire

/// What the kernel knows of this process.
package enum ProcessStatistics {
    private static let startedMs = SystemClock.monotonicMs
    private static let droppedLogLines = Atomic(0)

    /// Remembers that the process has started.
    package static func begin() { _ = startedMs }

    /// Counts lines that will never reach the log.
    package static func countDroppedLogLines(_ count: Int) { droppedLogLines.add(count, ordering: .relaxed) }

    /// CPU time, memory, open files, uptime and dropped log lines. What cannot be read is left out.
    package static var items: [NodeStatistics.Item] {
        var items: [NodeStatistics.Item] = []
        var usage = rusage()
        if getrusage(__rusage_who_t(RUSAGE_SELF.rawValue), &usage) == 0 {
            let seconds = usage.ru_utime.tv_sec + usage.ru_stime.tv_sec
            let micros = Int(usage.ru_utime.tv_usec) + Int(usage.ru_stime.tv_usec)
            items.append(Statistic.processCpuUs.item(seconds * 1_000_000 + micros))
        }
        if let pages = residentPages {
            items.append(Statistic.processResidentBytes.item(pages * UInt64(sysconf(Int32(_SC_PAGESIZE)))))
        }
        if let count = openFiles { items.append(Statistic.processOpenFiles.item(count)) }
        items.append(Statistic.processUptimeMs.item(SystemClock.monotonicMs - startedMs))
        items.append(Statistic.logLinesDropped.item(droppedLogLines.load(ordering: .relaxed)))
        return items
    }

    private static var residentPages: UInt64? {
        let descriptor = open("/proc/self/statm", O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { return nil }
        defer { close(descriptor) }
        var buffer = [UInt8](repeating: 0, count: 128)
        let count = read(descriptor, &buffer, buffer.count)
        guard count > 0 else { return nil }
        let words = String(decoding: buffer[..<count], as: UTF8.self).split(separator: " ")
        return words.count > 1 ? UInt64(words[1]) : nil
    }

    private static var openFiles: UInt64? {
        guard let directory = opendir("/proc/self/fd") else { return nil }
        defer { closedir(directory) }
        var count: UInt64 = 0
        while let entry = readdir(directory) {
            if entry.pointee.d_name.0 != 0x2E { count += 1 }
        }
        // The directory itself is open too.
        return count > 0 ? count - 1 : 0
    }
}
