import Glibc

/// The order of keys: by their bytes, as SQLite compares blobs.
enum KeyOrder {
    /// Whether `a` comes before `b`.
    @inline(__always)
    static func precedes(_ a: [UInt8], _ b: [UInt8]) -> Bool { compare(a, b) < 0 }

    /// Less than, equal to or greater than 0, as `a` comes before, is, or comes after `b`.
    @inline(__always)
    static func compare(_ a: [UInt8], _ b: [UInt8]) -> Int {
        a.withUnsafeBytes { a in b.withUnsafeBytes { compare(a, $0) } }
    }

    /// The same for keys in place.
    @inline(__always)
    static func compare(_ a: UnsafeRawBufferPointer, _ b: UnsafeRawBufferPointer) -> Int {
        guard let first = a.baseAddress, let second = b.baseAddress else { return a.count - b.count }
        let order = memcmp(first, second, min(a.count, b.count))
        return order != 0 ? Int(order) : a.count - b.count
    }

    /// The ranges of keys that begin with `prefix` and come after `after`, in order; those that come before it, in descending
    /// order, when `isDescending`. Without a prefix that asks for them, keys of the system (first byte 0) and the node's own
    /// (two bytes of 0) are left out.
    static func ranges(
        prefix: [UInt8], after: [UInt8], isDescending: Bool
    ) -> [(lower: [UInt8], upper: [UInt8]?)] {
        let first = prefix.isEmpty ? [1] : prefix
        let end = end(of: prefix)
        // The node's own stand between the key of one byte and the others of the system.
        let whole: [(lower: [UInt8], upper: [UInt8]?)] =
            prefix == [0] ? [(first, [0, 0]), ([0, 1], end)] : [(first, end)]
        guard isDescending else {
            // The first key that comes after a key is that key with a zero byte behind it.
            let behind = after.isEmpty ? [] : after + [0]
            return whole.map { (precedes($0.lower, behind) ? behind : $0.lower, $0.upper) }
        }
        guard !after.isEmpty else { return whole.reversed() }
        return whole.reversed().map { range in
            (range.lower, range.upper.map { precedes($0, after) } ?? false ? range.upper : after)
        }
    }

    /// The first bytes that come after all keys with a prefix; nil when nothing does.
    private static func end(of prefix: [UInt8]) -> [UInt8]? {
        var end = prefix
        while end.last == .max { end.removeLast() }
        guard let last = end.popLast() else { return nil }
        return end + [last + 1]
    }
}
