/// Stands in for the applications' clock, which needs the client. With a fixed time, an input always gives the same result.
package enum ApplicationClock {
    /// In milliseconds since 1970.
    package static let nowMs: UInt64 = 1_800_000_000_000
}
