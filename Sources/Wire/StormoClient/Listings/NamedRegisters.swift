import Wire

/// Pages through a family of system keys in the byte order of the names that they belong to, at a cost that follows the page.
///
/// A key is `BASE NAME` or `BASE NAME/REST`. Keys do not sort like their names: `a-b/` comes before `a/`, and a name may contain slashes.
struct NamedRegisters {
    /// A name with all of its registers.
    typealias Entry = (name: String, items: [ScanItem])

    private static let separator = UInt8(ascii: "/")

    let client: StormoClient
    let base: [UInt8]
    /// Whether the keys go on after the name.
    var hasSuffixes = true
    var keysOnly = false
    /// The name that a key belongs to; nil skips the key.
    let name: (Key) -> String?

    /// Returns the first `limit` elements whose names begin with `prefix`, follow `after` and pass `isIncluded`. `load` turns entries
    /// into elements, and drops those that stand for nothing.
    func page<Element>(
        prefix: String = "", after: String, limit: Int, where isIncluded: (String) -> Bool,
        load: ([Entry]) async throws(ClientError) -> [Element]
    ) async throws(ClientError) -> [Element] {
        guard prefix.utf8.count <= WireLimits.nameBytesMax else { return [] }
        var (elements, after) = ([Element](), Array(after.utf8))
        while elements.count < limit {
            let count = min(limit - elements.count, WireLimits.scanItemsMax)
            let entries = try await first(count, prefix: Array(prefix.utf8), after: after, isIncluded)
            elements += try await load(entries)
            guard entries.count == count, let last = entries.last else { break }
            after = Array(last.name.utf8)
        }
        return elements
    }

    private func first(
        _ count: Int, prefix: [UInt8], after: [UInt8], _ isIncluded: (String) -> Bool
    ) async throws(ClientError) -> [Entry] {
        func text(_ name: [UInt8]) -> String { String(decoding: name, as: UTF8.self) }
        func isWanted(_ name: [UInt8]) -> Bool {
            name.starts(with: prefix) && after.lexicographicallyPrecedes(name) && isIncluded(text(name))
        }
        var found: [[UInt8]: [ScanItem]] = [:]
        func firstNames() -> ArraySlice<[UInt8]> {
            found.keys.sorted { $0.lexicographicallyPrecedes($1) }.prefix(count)
        }

        let isAtStart = after.isEmpty || after.lexicographicallyPrecedes(prefix)
        var position: [UInt8]? = isAtStart ? [] : base + after.prefix(WireLimits.nameBytesMax)
        var limit = hasSuffixes ? 4 * count : count
        while let from = position, found.count < count {
            let page = try await client.scan(prefix: base + prefix, after: from, limit: limit, keysOnly: keysOnly)
            for item in page.items {
                if let name = nameBytes(item), isWanted(name) { found[name, default: []].append(item) }
            }
            (position, limit) = (page.resumeAfter, min(2 * limit, WireLimits.scanItemsMax))
        }
        if hasSuffixes, let position, let last = firstNames().last {
            // A name with keys after the position either follows all names found, or the position begins with it.
            for end in position.indices.dropFirst(base.count) where position[end] <= Self.separator {
                let name = Array(position[base.count..<end])
                guard isWanted(name), !last.lexicographicallyPrecedes(name) else { continue }
                let rest = try await registers(of: name, after: position[end] == Self.separator ? position : [])
                if !rest.isEmpty { found[name, default: []] += rest }
            }
        }
        return firstNames().map { (text($0), found[$0] ?? []) }
    }

    private func registers(of name: [UInt8], after: [UInt8]) async throws(ClientError) -> [ScanItem] {
        try await client.scanFirst(.max, prefix: base + name + [Self.separator], after: after, keysOnly: keysOnly)
            .filter { nameBytes($0) == name }
    }

    private func nameBytes(_ item: ScanItem) -> [UInt8]? { name(item.key).map { Array($0.utf8) } }
}
