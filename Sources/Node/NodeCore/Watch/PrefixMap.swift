import Wire

/// Values by key prefix. It finds the prefixes of a key without visiting the others, and iterates in the order of the prefixes.
struct PrefixMap<Value> {
    private(set) var entries: [(prefix: [UInt8], value: Value)] = []

    var count: Int { entries.count }

    var values: [Value] { entries.map(\.value) }

    subscript(prefix: [UInt8]) -> Value? {
        get {
            let end = count(upTo: prefix[...])
            return end > 0 && entries[end - 1].prefix == prefix ? entries[end - 1].value : nil
        }
        set {
            let end = count(upTo: prefix[...])
            let start = end > 0 && entries[end - 1].prefix == prefix ? end - 1 : end
            entries.replaceSubrange(start..<end, with: newValue.map { [(prefix, $0)] } ?? [])
        }
    }

    /// Visits the values whose prefixes cover the key, longest first. The empty prefix covers no system key.
    func forEach(covering key: Key, _ body: (Value) -> Void) {
        var rest = key.bytes[...]
        while case let end = count(upTo: rest), end > 0 {
            let (prefix, value) = entries[end - 1]
            guard !prefix.isEmpty else { return key.isSystem ? () : body(value) }
            // No earlier entry shares more bytes with the key than this one does.
            var shared = 0
            while shared < min(prefix.count, rest.count), prefix[shared] == rest[shared] { shared += 1 }
            if shared == prefix.count { body(value) }
            rest = rest.prefix(min(shared, prefix.count - 1))
        }
    }

    private func count(upTo bytes: ArraySlice<UInt8>) -> Int {
        entries.startOfSuffix(where: { bytes.lexicographicallyPrecedes($0.prefix) })
    }
}
