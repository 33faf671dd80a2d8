/// Why a receiver did not accept a message, and whether to try again.
package struct DeliveryFailure: Error, Equatable, CustomStringConvertible {
    /// What to do with the message.
    package enum Retry: Equatable, Sendable {
        /// The receiver would refuse this message again, and accept others.
        case never
        /// The cause may pass. The receiver has asked for this pause, in addition to the sender's backoff.
        case after(ms: UInt64)
    }

    /// The cause, as a clause such as `it answered 404 Not Found`. It contains no path or query of a URL.
    package let description: String
    package let retry: Retry

    package init(_ description: String, retry: Retry = .after(ms: 0)) {
        self.description = description
        self.retry = retry
    }
}
