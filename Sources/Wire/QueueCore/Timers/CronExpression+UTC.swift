import TimeZones

extension CronExpression {
    /// The times after `ms` in UTC, in milliseconds since 1970.
    package func timesInUTC(after ms: UInt64) -> some Sequence<UInt64> {
        sequence(first: ms) { next(after: $0, in: .utc) }.dropFirst()
    }
}
