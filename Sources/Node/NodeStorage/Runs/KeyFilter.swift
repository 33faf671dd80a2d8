/// A Bloom filter of keys' tokens. All bits of a token lie in one word, so a lookup touches one cache line.
struct KeyFilter: Sendable {
    /// With so many bits for each key, about one in a hundred absent keys is taken for present.
    private static let bitsPerKey = 12

    /// As a run stores them. Never empty.
    private(set) var words: [UInt64]

    init(tokens: [UInt64]) {
        words = [UInt64](repeating: 0, count: tokens.count * Self.bitsPerKey / 64 + 1)
        for token in tokens {
            let (word, mask) = place(of: token)
            words[word] |= mask
        }
    }

    /// Returns nil for a run without a filter.
    init?(encoded: UnsafeRawBufferPointer) {
        guard encoded.count >= 8 else { return nil }
        words = (0..<encoded.count / 8).map { encoded.word($0 * 8) }
    }

    /// Its memory.
    var bytes: Int { words.count * 8 }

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
