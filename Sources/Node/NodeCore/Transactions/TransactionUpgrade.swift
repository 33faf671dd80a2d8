package import Wire

/// Keeps intents out of a cluster in which a node could not read them.
///
/// A node that has met every member with the feature writes a marker. From then on transactions also run while members are down.
struct TransactionUpgrade {
    private static let marker = SystemKeys.transactionsEnabled.key()

    private var isAsking = false
    private var nextMs: UInt64 = 0
    /// Whether transactions run although the marker could not be written.
    private var owesMarker = false

    /// Writes or reads the marker, unless that is under way.
    mutating func ask(_ context: inout NodeContext) {
        guard !exchange(&isAsking, with: true) else { return }
        let mayEnable = Self.unprovenMembers(context).isEmpty || TransactionMutation.enabledBeforeAllUpgraded.isOn
        let write = Operation.Goal.write(.put(value: [1], ttlMs: nil, condition: .absent), .quorum)
        let isWriting = mayEnable && context.store.acceptsDeletions
        context.start(isWriting ? write : .read(.quorum), key: Self.marker, for: .transaction(.marker))
    }

    /// Watches the marker while an older node outside the ring might be added to it.
    mutating func tick(_ context: inout NodeContext) {
        if owesMarker, context.nowMs >= nextMs {
            nextMs = context.nowMs + context.limits.operationTimeoutMs
            ask(&context)
        }
        guard !context.usesTransactions, context.limits.transactions.searchesUnasked, !isAsking,
            context.nowMs >= nextMs,
            let ring = context.ring,
            context.peers.connected.contains(where: {
                context.peers.lacks(.transactions, at: $0) && ring.member($0) == nil
            })
        else { return }
        (isAsking, nextMs) = (true, context.nowMs + context.limits.idleTickMs)
        context.start(.read(.quorum), key: Self.marker, for: .transaction(.marker))
    }

    /// Returns why transactions cannot run yet; nil once they can.
    mutating func finish(_ result: OperationResult, _ context: inout NodeContext) -> ErrorMessage? {
        isAsking = false
        // The marker only keeps old nodes out, so its loss must not stop a cluster that has none.
        owesMarker =
            result.error != nil
            && (owesMarker || !context.isConnectedToQuorum(of: Self.marker) && Self.unprovenMembers(context).isEmpty)
        if owesMarker {
            context.usesTransactions = true
            return nil
        }
        if case .read(nil) = result {
            let names = Self.unprovenMembers(context).joined(separator: ", ")
            return names.isEmpty
                ? ErrorMessage(code: .notReady, detail: "\(context.identity.name) could not enable transactions")
                : ErrorMessage(
                    code: .upgradeRequired,
                    detail:
                        "the first transaction needs every node on version 0.3.0 or later: upgrade or start \(names)")
        }
        context.usesTransactions = result.error == nil
        return result.error
    }

    private static func unprovenMembers(_ context: NodeContext) -> [String] {
        let stored = MemberFeatures(stored: context.store.fact(.memberFeatures)).features
        return (context.ring?.allMembers ?? [])
            .filter { $0.id != context.identity.id && !context.peers.has(.transactions, at: $0.id) }
            .filter { stored[$0.id] == nil || context.peers.lacks(.transactions, at: $0.id) }.map(\.name)
    }
}

extension Message {
    /// Whether a node without the feature `transactions` could not decode its cells.
    package var carriesIntent: Bool {
        switch self {
        case .accept(let accept): accept.cell.intent != nil
        case .promise(let state), .replicaState(let state): state.accepted?.cell.intent != nil
        case .replicaPage(let page): page.items.contains { $0.accepted.cell.intent != nil }
        case .rangePage(let page): page.items.contains { $0.state.accepted?.cell.intent != nil }
        default: false
        }
    }
}
