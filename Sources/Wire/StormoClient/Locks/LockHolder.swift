import Wire

/// Who holds a lock, as it is stored: the owner's words, and behind them which request with an `Idempotency-Key` has taken it. Only that
/// request may have the token once more.
package struct LockHolder {
    /// The owner's own words.
    package let owner: String
    /// What is stored.
    package let text: String

    /// - Parameter request: the number that all attempts at one request have; nil for one without a key.
    package init(owner: String, request: UInt64?) {
        self.owner = owner
        let mark = request.map { "\u{0}" + Hex.fixed($0) } ?? ""
        // The longest owners have no room for it: of those nobody can know.
        text = owner.utf8.count + mark.utf8.count <= WireLimits.nameBytesMax ? owner + mark : owner
    }

    /// Reads what is stored.
    package init(_ text: String) {
        self.text = text
        owner = String(text.prefix { $0 != "\u{0}" })
    }
}
