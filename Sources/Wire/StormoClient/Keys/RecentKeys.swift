package import Wire

/// A value for each of the keys that a watch has reported most recently.
package struct RecentKeys<Value: Sendable>: Sendable {
    private var values: [Key: Value] = [:]
    /// The keys in the order in which they were first reported, from `oldest` on and around.
    private var order: [Key] = []
    private var oldest = 0
    private let max: Int

    /// A memory of at most `max` keys.
    package init(max: Int) { self.max = max }

    /// The number of keys that are remembered.
    package var count: Int { values.count }

    /// Nil for a key that was never reported, or is forgotten.
    package subscript(key: Key) -> Value? { values[key] }

    /// Sets the value of a key. A further key displaces the oldest one.
    package mutating func remember(_ value: Value, of key: Key) {
        guard max > 0, values.updateValue(value, forKey: key) == nil else { return }
        guard order.count == max else { return order.append(key) }
        values[exchange(&order[oldest], with: key)] = nil
        oldest = (oldest + 1) % max
    }

    /// The same keys with other values, in a memory of `max` keys.
    package func map<Other>(max: Int, _ transform: (Value) -> Other) -> RecentKeys<Other> {
        var other = RecentKeys<Other>(max: max)
        for key in order[oldest...] + order[..<oldest] {
            if let value = values[key] { other.remember(transform(value), of: key) }
        }
        return other
    }

    /// Forgets everything.
    package mutating func removeAll() { self = RecentKeys(max: max) }
}
