public import Wire

/// Scans: a node gives the keys that begin with a prefix in pages, each key as it is at some moment of the scan.
extension StormoClient {
    /// A page of the keys that begin with `prefix`, in key order, or from the last to the first. Pass `resumeAfter` of one page as `after` of the next: only
    /// a page without it is the last, however few keys there are in one.
    public func scan(
        prefix: [UInt8], after: [UInt8] = [], limit: Int = 100, keysOnly: Bool = false, isDescending: Bool = false
    ) async throws(ClientError) -> ScanAnswer {
        let request = ScanRequest(
            prefix: prefix, after: after, limit: UInt32(max(1, min(limit, WireLimits.scanItemsMax))),
            keysOnly: keysOnly, isDescending: isDescending)
        guard
            case .scanAnswer(let answer) = try await router.send(
                .scanRequest(request), to: .anyNode, safety: .repeatable)
        else { throw Router.unexpectedAnswer }
        return answer
    }

    /// Hands all keys that begin with `prefix` to `body`, page by page in key order or from the last to the first, however many
    /// there are.
    public func forEachPage(
        prefix: String, keysOnly: Bool = false, isDescending: Bool = false,
        _ body: ([ScanItem]) async throws(ClientError) -> Void
    ) async throws(ClientError) {
        var after: [UInt8]? = []
        while let from = after {
            let page = try await scan(
                prefix: Array(prefix.utf8), after: from, limit: WireLimits.scanItemsMax, keysOnly: keysOnly,
                isDescending: isDescending)
            try await body(page.items)
            after = page.resumeAfter
        }
    }

    /// All keys that begin with `prefix`. Throws `overloaded` when there are more than `max`, since a part of them would look
    /// like all; `forEachPage` takes any number.
    public func scanAll(prefix: String, max: Int = 100_000, keysOnly: Bool = false) async throws(ClientError)
        -> [ScanItem]
    {
        let items = try await scanFirst(Swift.min(max, .max - 1) + 1, prefix: Array(prefix.utf8), keysOnly: keysOnly)
        guard items.count <= max else {
            throw .overloaded("more than \(max) keys begin with '\(prefix)', which is as many as are taken at once")
        }
        return items
    }

    /// The first keys that begin with `prefix`, up to `count`. Keys of the system begin with a byte that is 0.
    func scanFirst(_ count: Int, prefix: [UInt8], after: [UInt8] = [], keysOnly: Bool = false) async throws(ClientError)
        -> [ScanItem]
    {
        var items: [ScanItem] = []
        var after: [UInt8]? = after
        while let from = after, items.count < count {
            let page = try await scan(
                prefix: prefix, after: from, limit: count - items.count, keysOnly: keysOnly)
            items += page.items
            after = page.resumeAfter
        }
        return items
    }
}
