import Wire

extension CoreLimits {
    /// The shares of memory that clients' requests may hold. The defaults are those of a node with 1 GiB.
    package struct Memory: Sendable, Equatable {
        /// Bytes of a page that this replica returns for a scan, or of one answer to a watch. The first item always fits.
        package var pageBytes = WireLimits.valueBytesMax
        /// Bytes of the pages of all scans that run for clients. Further scans wait.
        package var scanBytesMax = 64 << 20
        /// Bytes of the large values that reads and writes in flight hold. Further ones are refused.
        package var valueBytesMax = 128 << 20
        /// Bytes of the values that all watches keep. Beyond it the largest watch drops its oldest ones.
        package var watchBytesMax = 64 << 20
        /// Bytes of the producer tables of all logs. Beyond it the largest tables lose their oldest producers.
        package var producerBytesMax = 128 << 20
        /// An unused entry of the core's caches ends within two such periods, in milliseconds.
        package var cachePeriodMs: UInt64 = 600_000
        /// Values and answers up to this size, in bytes, are bounded by their number instead.
        package static let smallBytesMax = 4 << 10

        /// The defaults of the configuration reference.
        package init() {}
    }
}
