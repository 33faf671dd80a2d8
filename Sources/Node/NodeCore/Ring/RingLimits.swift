extension CoreLimits {
    /// Bounds of the ring.
    package struct Ring: Sendable {
        /// How often initial members without a ring propose one, in milliseconds.
        package var bootstrapIntervalMs: UInt64 = 250
        /// How long a node without a ring searches for an existing one before it votes, in milliseconds. 0 turns the search off,
        /// which is safe when the votes of several nodes, and of all seeds, are needed.
        package var bootstrapSearchMs: UInt64 = 0
        /// The ring is sent to a node that showed another epoch, or requested from it, again after this time at the earliest, in
        /// milliseconds.
        package var ringExchangePauseMs: UInt64 = 50
        /// How often one other node is greeted so that idle nodes compare their epochs, in milliseconds.
        package var ringGreetingMs: UInt64 = 500

        /// The defaults of the configuration reference.
        package init() {}
    }
}
