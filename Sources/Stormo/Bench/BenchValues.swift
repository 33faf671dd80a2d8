import Wire

/// JSON values of one size, each with random content of its own, so that compression saves only what JSON repeats.
///
/// `Tests/Benchmarks/peer_values.py` generates the same kind for other systems.
struct BenchValues: Sendable {
    /// The exact size of every value.
    let bytes: Int
    /// Whether a value is one string of random characters, which LZ4 cannot shrink, instead of an object of numbers.
    let isIncompressible: Bool
    private let words: [Word]

    /// Eight bytes of every value, so that one random number fills them all.
    private struct Word {
        /// The lowest character at each position.
        var base: UInt64 = 0
        /// The bits of a random offset that are added at each position.
        var mask: UInt64 = 0
    }

    /// In a pattern, `#` is a random digit or character, and `%` a random digit other than zero.
    private static let members = [
        ("id", "\"############\""), ("time", "17########"), ("kwh", "%####.###"), ("kw", "%.###"),
        ("state", "\"ok\""), ("volt", "2##.#"), ("amp", "%#.##"), ("floor", "%#"),
    ]
    private static let eachByte: UInt64 = 0x0101_0101_0101_0101

    init(bytes: Int, isIncompressible: Bool = false) {
        self.bytes = bytes
        self.isIncompressible = isIncompressible
        var words = [Word](repeating: Word(), count: (bytes + 7) / 8)
        for (position, character) in Self.pattern(bytes: bytes, isIncompressible: isIncompressible).utf8.enumerated() {
            let (base, mask): (UInt8, UInt64) =
                switch character {
                case UInt8(ascii: "#"): (UInt8(ascii: "0"), 0xFF)
                case UInt8(ascii: "%"): (UInt8(ascii: "1"), 0x07)
                default: (character, 0)
                }
            words[position / 8].base |= UInt64(base) << (position % 8 * 8)
            words[position / 8].mask |= mask << (position % 8 * 8)
        }
        self.words = words
    }

    /// The same seed returns the same value.
    func value(seed: UInt64) -> [UInt8] {
        var generator = SplitMix64(seed: seed)
        return Array(unsafeUninitializedCapacity: words.count * 8) { buffer, count in
            let output = UnsafeMutableRawBufferPointer(buffer)
            for (index, word) in words.enumerated() {
                let offsets = isIncompressible ? Self.characters(generator.next()) : Self.digits(generator.next())
                let text = word.base &+ (offsets & word.mask)
                output.storeBytes(of: text.littleEndian, toByteOffset: index * 8, as: UInt64.self)
            }
            count = bytes
        }
    }

    /// Scales four bits of each byte to 0...9.
    private static func digits(_ random: UInt64) -> UInt64 {
        (((random & (eachByte * 15)) &* 10) >> 4) & (eachByte * 15)
    }

    /// Maps six bits of each byte to an offset from "0". The upper 32 skip the backslash, so that none needs an escape.
    private static func characters(_ random: UInt64) -> UInt64 {
        (random & (eachByte * 63)) &+ ((random >> 5) & eachByte) &* 14
    }

    private static func pattern(bytes: Int, isIncompressible: Bool) -> String {
        func string(bytes: Int) -> String { "\"\(String(repeating: "#", count: bytes - 2))\"" }
        let shortestEnd = "\"note\":\"#\"}".utf8.count
        if bytes < 3 { return String(repeating: "%", count: bytes) }
        if isIncompressible || bytes <= shortestEnd { return string(bytes: bytes) }
        var text = "{"
        for index in 0... {
            let (name, value) = members[index % members.count]
            let member = "\"\(name)\(index < members.count ? "" : String(index / members.count))\":\(value),"
            if text.utf8.count + member.utf8.count + shortestEnd > bytes { break }
            text += member
        }
        text += "\"note\":"
        return text + string(bytes: bytes - text.utf8.count - 1) + "}"
    }
}
