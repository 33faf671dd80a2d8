package import StormoClient
package import Wire

/// A scan of the keys with one prefix, which reads a page whenever the caller asks for one.
package struct KeyPages: Sendable {
    private let cluster: any ApplicationCluster
    private let prefix: [UInt8]
    private let keysOnly: Bool
    private let isDescending: Bool
    /// The key after which the next page begins; nil once the last page has been read.
    package private(set) var resumeAfter: [UInt8]?

    /// A scan that begins after a key, or at the first key in its direction if `after` is empty.
    package init(
        _ cluster: any ApplicationCluster, prefix: String, after: [UInt8] = [], keysOnly: Bool = false,
        isDescending: Bool = false
    ) {
        (self.cluster, self.prefix, resumeAfter) = (cluster, Array(prefix.utf8), after)
        (self.keysOnly, self.isDescending) = (keysOnly, isDescending)
    }

    /// Reads up to `limit` items. A page may be empty before the end, which is nil.
    package mutating func next(limit: Int = WireLimits.scanItemsMax) async throws(ClientError) -> [ScanItem]? {
        guard let after = resumeAfter else { return nil }
        let page = try await cluster.scan(
            prefix: prefix, after: after, limit: limit, keysOnly: keysOnly, isDescending: isDescending)
        resumeAfter = page.resumeAfter
        return page.items
    }
}
