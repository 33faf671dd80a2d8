extension CoreLimits {
    /// Bounds of the requests that wait for reads from the disk. Beyond them a request is refused as `overloaded`.
    package struct Loads: Sendable {
        /// Requests that wait for single registers or places in a log: as many as one coordinator has in flight.
        package var lookupStepsMax = 16_384
        /// Requests that wait for pages of registers or for batches.
        package var bulkStepsMax = 1_024
        /// Bytes of values and batches in waiting requests.
        package var payloadBytesMax = 64 << 20

        /// The defaults of the configuration reference.
        package init() {}
    }
}
