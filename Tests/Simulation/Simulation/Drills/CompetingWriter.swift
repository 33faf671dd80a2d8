import Wire

/// A client that repeats a compare-and-set on one connection, each time with the version that it last heard of.
struct CompetingWriter {
    let client: Int
    let key: Key
    let node: Int
    /// The times between a response and the next request, which it takes in rotation.
    var pausesMs: [UInt64] = [0]
    /// When its writes were applied.
    var winsMs: [UInt64] = []
    private var version: Ballot?
    /// Nil while a request is under way.
    private var dueMs: UInt64? = 0
    private var sentCount = 0
    private var readCount = 0

    init(client: Int, key: Key, node: Int) { (self.client, self.key, self.node) = (client, key, node) }

    mutating func advance(in cluster: VirtualCluster) {
        for answer in cluster.answers[readCount...] where answer.client == client {
            dueMs = cluster.nowMs + pausesMs[sentCount % pausesMs.count]
            guard case .writeAnswer(let written) = answer.message else { continue }
            version = written.applied ? written.version : written.current?.version
            if written.applied { winsMs.append(cluster.nowMs) }
        }
        readCount = cluster.answers.count
        guard cluster.nowMs >= dueMs ?? .max else { return }
        (dueMs, sentCount) = (nil, sentCount + 1)
        let change = RegisterChange.put(value: [1], ttlMs: nil, condition: version.map { .version($0) } ?? .absent)
        let request = WriteRequest(key: key, consistency: .serial, change: change)
        cluster.request(client, to: node, .writeRequest(request), stampMs: cluster.wallMs)
    }
}
