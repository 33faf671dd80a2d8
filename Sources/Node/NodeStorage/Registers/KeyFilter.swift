/// A Bloom filter of keys' tokens. All bits of a token lie in one word, so a lookup touches one cache line.
struct KeyFilter: Sendable {
    /// With so many bits for each key, about one in a hundred absent keys is taken for present.
    private static let bitsPerKeyMin = 12
    private static let bytesMin = 256 << 10

    private var words: [UInt64]
    private let expectedKeys: Int
    /// Insertions that changed the filter: about the number of different keys, deleted ones included.
    private(set) var count = 0

    /// An empty filter with room for twice `expectedKeys`, in at most `bytesMax` bytes.
    init(expectedKeys: Int, bytesMax: Int) {
        self.expectedKeys = expectedKeys
        let bytes = min(bytesMax, max(Self.bytesMin, 2 * expectedKeys * Self.bitsPerKeyMin / 8))
        words = [UInt64](repeating: 0, count: max(1, bytes / 8))
    }

    /// Its memory.
    var bytes: Int { words.count * 8 }

    /// Whether a new filter should replace it: it holds more keys than it has room for, and half as many again as it was
    /// built for.
    var isOverfull: Bool { count > max(bytes * 8 / Self.bitsPerKeyMin, expectedKeys + expectedKeys / 2) }

    mutating func insert(_ token: UInt64) {
        let (word, mask) = place(of: token)
        if words[word] & mask != mask { count += 1 }
        words[word] |= mask
    }

    /// False only for a token that was never inserted.
    func mayContain(_ token: UInt64) -> Bool {
        let (word, mask) = place(of: token)
        return words[word] & mask == mask
    }

    private func place(of token: UInt64) -> (word: Int, mask: UInt64) {
        // A node holds only some ranges of tokens, so their high bits are not spread evenly. The low ones are.
        let word = Int(((token & 0xffff_ffff) &* UInt64(words.count)) >> 32)
        var bits = (token &* 0x9E37_79B9_7F4A_7C15) >> 34
        var mask: UInt64 = 0
        for _ in 0..<5 {
            mask |= 1 << (bits & 63)
            bits >>= 6
        }
        return (word, mask)
    }
}
