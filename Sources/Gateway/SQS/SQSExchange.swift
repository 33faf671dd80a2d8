import HTTPTypes
import Logging
import NIOCore
import StormoClient
import Synchronization
import Wire
import WireTransport

/// The steps of an ``Exchange`` that differ for SQS: the client is proved only by the whole request, and a form names its action only
/// in the body.
final class SQSExchange: Sendable {
    /// The client that the head claims to be.
    private struct Signer {
        let identity: Identity
        let signature: SignatureV4
        /// Nil for a made-up key on a trusted host.
        let secret: String?
        var use: TokenUse?
    }

    private struct State {
        /// A failure is a transient refusal that waits for the body, because a receive must not get it.
        var signer: Result<Signer, SQSError>?
        var lookup: Result<KnownAccounts, any Error>?
        var lookupMs: UInt64 = 0
        var action: SQSAction?
        var audited: (identity: Identity, queue: String)?
    }

    private let service: SQSService
    private let pipeline: Pipeline
    private let headers: RequestHeaders
    private let dialect: SQSDialect
    private let state = Mutex(State())

    /// Nil unless the gateway serves SQS and the request is meant for it.
    init?(_ headers: RequestHeaders, path: Substring, pipeline: Pipeline) {
        guard let service = pipeline.sqs, headers.method == .post, SQSAddress.isEndpoint(path) else { return nil }
        (self.service, self.pipeline, self.headers, dialect) = (service, pipeline, headers, SQSDialect(headers.fields))
    }

    // MARK: Admission

    /// Checks the head, and returns the client whose budgets the body uses. Returns nil if ``lookUpAccounts()`` must come first.
    func admit(isShed: Bool, network: @autoclosure () -> String) throws -> Identity? {
        try pipeline.checkHost(headers)
        if let problem = JSONBody.encodingProblem(with: headers.fields) { throw problem }
        do {
            guard !isShed else { throw pipeline.shedding() }
            guard let signer = try findSigner() else { return nil }
            state.withLock { $0.signer = .success(signer) }
            return signer.identity
        } catch {
            let refusal = SQSError(translating: error)
            guard refusal.isTransient else { throw try rejecting(refusal, from: network()) }
            guard headers.bodyBytes ?? .max <= SQSLimits.receiveBytesMax else { throw refusal }
            state.withLock { $0.signer = .failure(refusal) }
            return .anonymous
        }
    }

    func lookUpAccounts() async {
        let startMs = SystemClock.monotonicMs
        let lookup: Result<KnownAccounts, any Error>
        let directory = pipeline.authenticator.accounts
        let keyID = (try? SignatureV4(authorization: headers.fields[.authorization]))?.keyID ?? ""
        do {
            lookup = .success(
                try await directory.all {
                    !keyID.hasPrefix(AccessKey.idPrefix)
                        || $0.holder(ofAccessKey: keyID, nowMs: directory.nowMs()) != nil
                })
        } catch { lookup = .failure(error) }
        state.withLock { ($0.lookup, $0.lookupMs) = (lookup, SystemClock.monotonicMs - startMs) }
    }

    /// Throws unless the request's key still stands for the same identity.
    func authorizeAgain(_ identity: Identity) async throws {
        await lookUpAccounts()
        guard try findSigner()?.identity == identity else {
            throw Problem.forbidden("the rights of \(identity.name) have changed")
        }
    }

    private func findSigner() throws -> Signer? {
        let signature = try SignatureV4(authorization: headers.fields[.authorization])
        let directory = pipeline.authenticator.accounts
        let known = try state.withLock(\.lookup)?.get() ?? directory.allIfKnown
        if signature.keyID.hasPrefix(AccessKey.idPrefix) {
            guard let known else { return nil }
            if let (identity, key, use) = known.holder(ofAccessKey: signature.keyID, nowMs: directory.nowMs()) {
                guard !directory.isOutdated else { throw Problem(AccountDirectory.outdated) }
                // While a leap is on probation, this host's clock has its date, and a caller may have the one from before.
                let leads = service.context.client.leads
                let timeMs = service.context.client.clusterTimeMs
                let nowMs = timeMs.less(timeMs < leads.settlesMs ? leads.previousLeadMs : leads.leadMs)
                try signature.checkCoverage(
                    date: headers.fields[.amzDate] ?? "", hasTarget: headers.fields.contains(.amzTarget), nowMs: nowMs,
                    hostMs: SystemClock.wallMs)
                return Signer(identity: identity, signature: signature, secret: key.secret, use: use)
            }
            if state.withLock({ $0.lookup == nil }) { return nil }
        } else {
            guard let isTrusted = pipeline.isTrusted(.none, headers) ?? known?.accounts.isEmpty else { return nil }
            if isTrusted {
                let identity = try AccessPolicy.identity(for: .operator, showing: .none, isOpen: true)
                return Signer(identity: identity, signature: signature, secret: nil)
            }
        }
        throw SQSError(
            .invalidClientTokenID,
            "the access key is unknown, expired or revoked: make one with `stormo token create NAME --sqs`")
    }

    /// A client that fails to prove itself is limited by its address, so it can neither use up a token's rate nor flood the audit log.
    private func rejecting(_ refusal: SQSError, from network: String) throws(Problem) -> SQSError {
        try limitRate(of: network)
        state.withLock { state in
            if case .json(let name) = dialect { state.action = SQSAction(rawValue: name) }
            if state.action?.right == .manage { state.audited = (.anonymous, "") }
        }
        return refusal
    }

    private func limitRate(of client: String) throws(Problem) {
        if pipeline.rates.isNeeded { _ = try pipeline.rates.admit(client, nowMs: Int64(SystemClock.monotonicMs)) }
    }

    // MARK: Handling

    /// Verifies and performs the request. `executor` is the connection's, unless the body is too large to be handled there.
    func respond(to call: Call, on executor: LoopExecutor?) async throws -> Response {
        guard let signer = state.withLock(\.signer) else { preconditionFailure("only an admitted request is handled") }
        if case .success(let signer) = signer, let secret = signer.secret {
            do { try service.signatures.verify(signer.signature, of: call, secret: secret) } catch {
                throw try rejecting(error, from: call.network)
            }
            signer.use?.record()
        }
        let admission = Result { try limitRate(of: signer.get().identity.name) }
        let (action, input) = try dialect.parse(call.body, query: call.record.query)
        state.withLock { $0.action = action }
        // Only waits for the cluster count towards the deadline, or a slow upload would fail every time.
        let startMs = SystemClock.monotonicMs - state.withLock(\.lookupMs)
        do {
            try admission.get()
            let request = try SQSRequest(
                action, input, call: call, service: service, startMs: startMs, executor: executor)
            if action.right == .manage { state.withLock { $0.audited = (call.identity, request.queueName) } }
            let result = try await StormoClient.$queueUser.withValue(call.identity.name) { try await request.perform() }
            return dialect.response(to: action, result, requestID: call.record.id)
        } catch {
            // One error ends a Celery worker.
            let cause = SQSError(translating: error)
            guard action == .receiveMessage, cause.isTransient else { throw cause }
            service.reportFailedReceive(cause)
            // Readings of the clock are rounded down.
            let endMs = startMs + SQSLimits.failedReceiveMs + 2
            try await Task.sleep(for: .milliseconds(endMs - min(endMs, SystemClock.monotonicMs)))
            return dialect.response(to: action, [], requestID: call.record.id)
        }
    }

    // MARK: The end

    /// Takes the place of a route's path in metrics.
    var routeLabel: String { "sqs:\(state.withLock(\.action)?.rawValue ?? "")" }

    func refusal(_ error: any Error, _ record: RequestRecord) -> Response {
        let refusal = SQSError(translating: error)
        if let counter = refusal.counter { pipeline.metrics.count(counter) }
        // Like a shed native request, one that was never admitted is only counted.
        if refusal.status >= 500, case .success? = state.withLock(\.signer) {
            record.logger.warning(
                "a request failed", metadata: ["path": "\(routeLabel)", "error": "\(refusal.message)"])
        }
        return dialect.response(for: refusal, requestID: record.id)
    }

    /// Writes a change of a queue to the audit log. Here a 503 does not say that nothing was changed.
    func audit(_ record: RequestRecord, status: Int, at channel: any Channel) {
        guard let (identity, queue) = state.withLock(\.audited) else { return }
        record.audit(
            identity, status, subject: queue.isEmpty ? routeLabel : "\(routeLabel) \(queue)",
            outcome: status >= 500 ? .unknown : nil, at: channel, in: pipeline.audit)
    }
}
