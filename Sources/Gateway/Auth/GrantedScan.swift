package import StormoClient
package import Wire

extension StormoClient {
    /// A page of the keys that consist of `base` and a name that matches one of the patterns. It scans only those ranges, so neither
    /// the page's length nor `resumeAfter` depends on any other key.
    /// - Parameter patterns: in byte order and without overlap, as ``Identity/readable(_:under:)`` returns them.
    package func scan(
        _ patterns: [NamePattern], base: [UInt8] = [], after: [UInt8], limit: Int, keysOnly: Bool = false
    ) async throws(ClientError) -> ScanAnswer {
        var items: [ScanItem] = []
        for pattern in patterns {
            let start = base + pattern.bytes
            let isAhead = after.isEmpty || after.lexicographicallyPrecedes(start)
            guard isAhead || (pattern.isPrefix && after.starts(with: start)) else { continue }
            guard items.count < limit else { return ScanAnswer(items: items, resumeAfter: items.last?.key.bytes) }
            let page = try await scan(
                prefix: start, after: isAhead ? [] : after, limit: pattern.isPrefix ? limit - items.count : 1,
                keysOnly: keysOnly)
            guard pattern.isPrefix else {
                // A key sorts before all longer keys that begin with it.
                items += page.items.filter { $0.key.bytes == start }
                continue
            }
            items += page.items
            if let next = page.resumeAfter { return ScanAnswer(items: items, resumeAfter: next) }
        }
        return ScanAnswer(items: items, resumeAfter: nil)
    }
}
