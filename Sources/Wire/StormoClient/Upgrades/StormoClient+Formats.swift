import Synchronization
import Wire
import WireTransport

/// What a client has found out about formats, so that only a first write asks the nodes.
final class FormatPermits: Sendable {
    /// How long a refusal is remembered, in milliseconds.
    private static let provisionalMs: UInt64 = 2_000

    private let results = Mutex<[StoredFormat: (refusal: ClientError?, untilMs: UInt64)]>([:])

    /// Throws the refusal of a format, if there is one; calls `ask` when no result is remembered.
    func check(_ format: StoredFormat, ask: () async -> ClusterFeatures) async throws(ClientError) {
        var result = results.withLock { $0[format] }
        if result.map({ SystemClock.monotonicMs >= $0.untilMs }) ?? true {
            let features = await ask()
            let refusal = features.refusal(of: format)
            // Once data of the format exists, refusing more of it would protect nothing.
            let untilMs = refusal == nil ? .max : SystemClock.monotonicMs + Self.provisionalMs
            result = (refusal, untilMs)
            results.withLock { $0[format] = (refusal, untilMs) }
        }
        if let refusal = result?.refusal { throw refusal }
    }
}

extension StormoClient {
    /// Asks all nodes for the features of the cluster's processes.
    package func features() async -> ClusterFeatures {
        let reports = await fromNodes { client, node throws(ClientError) -> FeatureReport in
            let answer = try await client.router.send(.featuresRequest, to: .primary(node), safety: .repeatable)
            guard case .featureReport(let report) = answer else { throw Router.unexpectedAnswer }
            return report
        }
        return ClusterFeatures(members: cluster?.ringMembers ?? [], reports: reports)
    }

    /// Throws `refused(.upgradeRequired)`, with the names of the processes, while one that reads the format is too old for it.
    package func require(_ format: StoredFormat) async throws(ClientError) {
        try await router.permits.check(format) { await features() }
    }
}
