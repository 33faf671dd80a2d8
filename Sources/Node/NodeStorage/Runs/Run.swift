/// A part of a file in the folder `runs`. It begins at a multiple of `alignment`, so that it can be freed alone.
struct Extent: Hashable, Sendable {
    static let alignment = 4_096

    let file: UInt64
    let position: Int
    let bytes: Int

    var diskBytes: Int { roundedUp(bytes, to: Self.alignment) }

    /// Seeds the checksum of the bytes at an offset within the extent, so that bytes from any other place fail it.
    func seed(at offset: Int) -> UInt64 { file &* 0x9E37_79B9_7F4A_7C15 &+ UInt64(position + offset) }
}

/// The newest rows of some keys, counted.
struct Tally: Hashable, Sendable, AdditiveArithmetic {
    /// Keys but the node's own.
    var keys = 0
    /// Users' keys with a value.
    var values = 0
    /// The sum of `Row.rawBytes`.
    var bytes = 0

    static let zero = Tally()

    static func + (a: Tally, b: Tally) -> Tally {
        Tally(keys: a.keys + b.keys, values: a.values + b.values, bytes: a.bytes + b.bytes)
    }

    static func - (a: Tally, b: Tally) -> Tally {
        Tally(keys: a.keys - b.keys, values: a.values - b.values, bytes: a.bytes - b.bytes)
    }
}

extension Tally {
    init(key: UnsafeRawBufferPointer, hasValue: Bool, bytes: Int) {
        let isSystem = key.first == 0
        let isLocal = isSystem && key.count > 1 && key[1] == 0
        self.init(keys: isLocal ? 0 : 1, values: hasValue && !isSystem ? 1 : 0, bytes: bytes)
    }
}

/// Immutable rows in key order, each key once.
///
///     run      blocks, `BlockIndex`, `KeyFilter`; each is followed by its XXH64
///     block    bytes of the rows 4, the rows as an LZ4 block
struct Run: Sendable {
    struct Content: Sendable {
        var rows = 0
        var rowsWithoutValue = 0
        var markers = 0
        /// The sum of `Row.rawBytes`.
        var rawBytes = 0
        /// Disk space of the large values.
        var valueBytes = 0
    }

    let extent: Extent
    /// Where the index lies within the extent. The filter follows it.
    let indexPlace: Range<Int>
    let content: Content
    /// What the run adds to the tally of the older runs of its range. A flush estimates it from their filters.
    var tally = Tally()
    /// Whether the sum of the tallies up to this run is exact.
    var isCounted = false
    /// Nil when it is not in memory: each cursor then reads it.
    var index: BlockIndex?
    /// Nil when it is not in memory, and for digests.
    var filter: KeyFilter?

    /// Its disk space with the large values.
    var weight: Int { extent.diskBytes + content.valueBytes }

    var memoryBytes: Int { (index.map { $0.encoded.count + $0.lifetimes.bytes } ?? 0) + (filter?.bytes ?? 0) }

    /// False only when the run has no row for the key with this token.
    func mayContain(_ token: UInt64) -> Bool { filter?.mayContain(token) ?? true }
}

/// Where the blocks of a run are, and the least key that each may hold.
///
///     index    blocks 4, for each the offset of its end 8 and the end of its bound 4, the bounds
struct BlockIndex: Sendable {
    static let entryBytes = 12

    let encoded: [UInt8]
    let lifetimes = BlockLifetimes()

    var count: Int { encoded.withUnsafeBytes { Int($0.half(0)) } }

    /// Offsets within the run.
    func place(of block: Int) -> Range<Int> {
        encoded.withUnsafeBytes { bytes in
            let entry = 4 + block * Self.entryBytes
            return (block == 0 ? 0 : Int(bytes.word(entry - Self.entryBytes)))..<Int(bytes.word(entry))
        }
    }

    /// The only block that may hold a key. The first block's bound is empty.
    func block(for key: UnsafeRawBufferPointer) -> Int {
        encoded.withUnsafeBytes { bytes in
            let bounds = 4 + Int(bytes.half(0)) * Self.entryBytes
            return (1..<Int(bytes.half(0))).firstInOrder { block in
                let entry = 4 + block * Self.entryBytes
                let bound = bytes[bounds + Int(bytes.half(entry - 4))..<bounds + Int(bytes.half(entry + 8))]
                return KeyOrder.compare(UnsafeRawBufferPointer(rebasing: bound), key) > 0
            } - 1
        }
    }
}

extension Range<Int> {
    /// Binary search for the first number for which `holds` does, as it must for all later ones; the upper bound for none.
    @inline(__always)
    func firstInOrder(where holds: (Int) -> Bool) -> Int {
        var (low, high) = (lowerBound, upperBound)
        while low < high {
            let middle = (low + high) / 2
            if holds(middle) { high = middle } else { low = middle + 1 }
        }
        return low
    }
}
