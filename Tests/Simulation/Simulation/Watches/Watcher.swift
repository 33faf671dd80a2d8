import NodeCore
import Wire

/// Follows single keys or their prefix as a gateway does. After any failure it goes on at the next node.
struct Watcher {
    enum Subject {
        case keys([Key])
        case prefix([UInt8])
    }

    private let subject: Subject
    private var node: Int
    private var asked: (client: Int, atMs: UInt64)?
    private var session: UInt64
    /// Of the next request for states; nil while the session is not open.
    private var sequence: UInt64?
    private var position: WatchPosition?
    /// The latest state that it has heard of.
    private(set) var cells: [Key: Cell] = [:]

    init(_ subject: Subject, number: Int) {
        (self.subject, node, session) = (subject, number % 3, UInt64(number) << 32)
    }

    /// Takes a response if there is one, and asks again. Returns the events, and whether each goes back behind an earlier one.
    mutating func takeTurn(in scene: TransactionCluster) -> [(item: ScanItem, goesBack: Bool)] {
        var items: [ScanItem] = []
        if let asked {
            switch scene.cluster.answer(of: asked.client) {
            case nil where scene.cluster.wallMs < asked.atMs + 3_000: return []
            case .done?: sequence = 0
            case .watchAnswer(let answer)?:
                if answer.isReset { cells = [:] }
                (items, position, sequence) = (answer.items, answer.position, sequence.map { $0 + 1 })
            default: (session, sequence, node) = (session + 1, nil, (node + 1) % scene.cluster.virtualNodes.count)
            }
        }
        asked = (scene.send(request, to: node), scene.cluster.wallMs)
        return items.map { item in
            let isOlder = cells[item.key].map { KeyState(item.cell) < KeyState($0) } ?? false
            if !isOlder { cells[item.key] = item.cell }
            // After a scan of a prefix, the client drops the changes that it has overtaken.
            guard case .keys = subject else { return (item, false) }
            return (item, isOlder)
        }
    }

    private var request: Message {
        switch (subject, sequence) {
        case (.prefix(let prefix), _): .watchRequest(WatchRequest(prefix: prefix, position: position, waitMs: 1_000))
        case (.keys(let keys), nil):
            .changeKeySet(ChangeKeySet(session: session, sequence: 0, added: keys, removed: []))
        case (.keys, let sequence?): .keySetRequest(KeySetRequest(session: session, sequence: sequence, waitMs: 1_000))
        }
    }
}
