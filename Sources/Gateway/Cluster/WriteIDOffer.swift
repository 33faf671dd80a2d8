import StormoClient
import Synchronization
import Wire

/// The time from which clients make write ids. It is withheld during an upgrade, because an older gateway could not serve their retries.
final class WriteIDOffer: Sendable {
    private static let format = StoredFormat("write ids", feature: .fourthRelease, roles: [.node, .gateway])
    private static let names = StoredFormat("named writes", feature: .eighthRelease, roles: [.node, .gateway])

    private let client: StormoClient
    private let isOpen = Atomic(false)
    private let areNamesOpen = Atomic(false)

    init(client: StormoClient) { self.client = client }

    var time: HybridTime? { isOpen.load(ordering: .relaxed) ? client.hybridTime : nil }

    /// Whether a first attempt may have an id that begins with `w2`.
    var takesNames: Bool { areNamesOpen.load(ordering: .relaxed) }

    /// Throws while the cluster is away or has an older process.
    func open() async throws(ClientError) {
        guard client.cluster?.ring != nil else { throw .unreachable("the ring is not known yet") }
        try await client.require(Self.format)
        isOpen.store(true, ordering: .relaxed)
        try await client.require(Self.names)
        areNamesOpen.store(true, ordering: .relaxed)
    }
}
