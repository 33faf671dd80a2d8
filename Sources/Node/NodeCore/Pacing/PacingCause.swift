/// Why client writes wait before they start.
enum PacingCause: Int, CaseIterable {
    /// The database takes data more slowly than it arrives.
    case flush
    /// The node's journal has too many bytes to sync.
    case journal
    /// Too many bytes of started writes wait for a quorum.
    case replicas

    /// The reason as a clause about one node, for its log and for refusals.
    var text: String {
        switch self {
        case .flush: "data arrives faster than it can be flushed to the database"
        case .journal: "data arrives faster than the disk can sync the journal"
        case .replicas: "large values arrive faster than the replicas acknowledge them"
        }
    }
}
