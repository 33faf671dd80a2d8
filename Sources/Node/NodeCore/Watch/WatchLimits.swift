extension CoreLimits {
    /// Bounds of watches.
    package struct Watches: Sendable {
        /// Prefixes that one node watches for its clients.
        package var watchesMax = 1_024
        /// Requests that may wait for changes of one prefix.
        package var watchWaitersMax = 1_024
        /// Changed keys of one prefix that are read at a time.
        package var watchReadsMax = 64
        /// The shortest pause between two timed steps of a watch, in milliseconds.
        package var watchTickMs: UInt64 = 50
        /// The pause before a failed read, scan or subscription is retried, in milliseconds.
        package var watchRecheckMs: UInt64 = 500
        /// A prefix that nobody has asked for in this time, in milliseconds, is watched no more.
        package var watchIdleMs: UInt64 = 60_000
        /// A watch without a request for this long, in milliseconds, gives way to a new one. Its client would have asked again by then.
        var evictableAfterMs: UInt64 { 5 * watchTickMs }

        /// Sets of single keys that one node watches. A gateway has one.
        package var keySetsMax = 256
        /// The memory of the keys of all sets, in bytes. One set may take half of it.
        package var keySetBytesMax = 128 << 20
        /// How long a set outlasts its last request, in milliseconds.
        package var keySetIdleMs: UInt64 = 10_000

        /// The defaults of the configuration reference.
        package init() {}
    }
}
