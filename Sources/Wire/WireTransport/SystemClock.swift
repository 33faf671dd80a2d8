import Glibc

/// This host's clocks: the only place where a process reads the time.
package enum SystemClock {
    /// The time of day in milliseconds since 1970. It may jump.
    package static var wallMs: UInt64 { milliseconds(CLOCK_REALTIME) }

    /// The time of day in microseconds since 1970.
    package static var wallUs: UInt64 {
        var time = timespec()
        clock_gettime(CLOCK_REALTIME, &time)
        return UInt64(max(0, time.tv_sec)) * 1_000_000 + UInt64(time.tv_nsec) / 1_000
    }

    /// Milliseconds since some moment, never going back: for durations, timeouts and leases.
    package static var monotonicMs: UInt64 { milliseconds(CLOCK_MONOTONIC) }

    /// How long the host has been suspended since it booted, which `monotonicMs` leaves out.
    package static var suspendedMs: UInt64 {
        let awakeMs = monotonicMs
        return max(milliseconds(CLOCK_BOOTTIME), awakeMs) - awakeMs
    }

    /// Nanoseconds since the same moment: for measurements.
    package static var monotonicNs: UInt64 {
        var time = timespec()
        clock_gettime(CLOCK_MONOTONIC, &time)
        return UInt64(max(0, time.tv_sec)) * 1_000_000_000 + UInt64(time.tv_nsec)
    }

    private static func milliseconds(_ clock: clockid_t) -> UInt64 {
        var time = timespec()
        clock_gettime(clock, &time)
        return UInt64(max(0, time.tv_sec)) * 1_000 + UInt64(time.tv_nsec) / 1_000_000
    }
}
