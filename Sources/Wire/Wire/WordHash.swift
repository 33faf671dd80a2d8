/// One seeded multiplication in place of SipHash, for dictionary keys that every frame looks up. A type opts in through
/// `_rawHashValue(seed:)`, the requirement of `Hashable` that `Dictionary` and `Set` call.
@usableFromInline package enum WordHash {
    @inlinable @inline(__always) package static func mix(_ word: UInt64, seed: Int) -> Int {
        let product = (word ^ UInt64(truncatingIfNeeded: seed)).multipliedFullWidth(by: 0x9E37_79B9_7F4A_7C15)
        return Int(truncatingIfNeeded: product.high ^ product.low)
    }
}
