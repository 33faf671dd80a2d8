import HTTPTypes
package import StormoClient
import Wire

extension Problem {
    /// What a client of HTTP learns when the cluster did not do it.
    package init(_ error: ClientError) {
        switch error {
        case .noQuorum(let detail):
            self.init(
                .serviceUnavailable, "no_quorum", "Too few replicas answered", "\(detail); nothing was changed",
                retryAfterSeconds: 1)
        case .outcomeUnknown(let detail):
            // Without Retry-After: a proxy must not repeat a write that may have been done.
            self.init(
                .gatewayTimeout, "outcome_unknown", "The result of the write is not known",
                "\(detail); the write may still take effect, even if a read does not show it")
        case .unreachable(let detail):
            self.init(.serviceUnavailable, "unreachable", "The cluster cannot be reached", detail, retryAfterSeconds: 1)
        case .overloaded(let detail): self = .overloaded(detail)
        case .closed:
            self.init(
                .serviceUnavailable, "shutting_down", "The gateway is shutting down", "ask another gateway",
                retryAfterSeconds: 1)
        case .refused(let code, let detail): self.init(refusal: code, detail)
        }
    }

    private init(refusal code: ErrorCode, _ detail: String) {
        switch code {
        case .invalid: self.init(.unprocessableContent, "invalid_request", "The cluster refused the request", detail)
        case .noQuorum: self.init(.noQuorum(detail))
        case .outcomeUnknown: self.init(.outcomeUnknown(detail))
        case .overloaded: self.init(.overloaded(detail))
        case .noRing: self = .noNodes
        case .readOnly:
            self.init(
                .serviceUnavailable, "read_only", "A node is read-only", detail, retryAfterSeconds: 5)
        case .unknownTopic: self = .notFound("topic", detail)
        case .partitionOutOfRange: self = .invalidParameter("partition", detail)
        case .offsetOutOfRange: self.init(.gone, "offset_gone", "The records are no longer there", detail)
        case .notInSync: self = .conflict("not_in_sync", detail)
        case .contended:
            self.init(
                .serviceUnavailable, "contended", "Other requests use the same keys", detail, retryAfterSeconds: 1)
        case .transactionTooLarge:
            self.init(.contentTooLarge, "transaction_too_large", "The transaction exceeds a limit", detail)
        case .idempotencyKeyReused: self = .keyReused
        case .ringBusy: self = .conflict("ring_busy", detail)
        case .ringRefused:
            self.init(.unprocessableContent, "ring_refused", "The ring cannot be changed like this", detail)
        case .staleEpoch, .tooOld, .clockDrift, .notPrimary, .notReady, .draining, .recovering, .boundPassed:
            self.init(.serviceUnavailable, "unavailable", "The cluster is changing", detail, retryAfterSeconds: 1)
        case .wrongCluster, .wrongVersion, .upgradeRequired, .wrongSecret, .duplicateNode, .protocolViolation,
            .tooManyConnections,
            .tlsRequired, .badCertificate:
            self.init(
                .serviceUnavailable, "unreachable", "The cluster refused this gateway", detail,
                retryAfterSeconds: 5)
        case .corruptBatch, .sequenceGap, .internalError, .pinLost:
            self.init(.badGateway, "node_failed", "A node failed in a way it did not expect", detail)
        }
    }

    /// The ring has nobody in it.
    package static let noNodes = Problem(
        .serviceUnavailable, "no_nodes", "The ring has no nodes", "the cluster has not been bootstrapped yet",
        retryAfterSeconds: 1)
}
