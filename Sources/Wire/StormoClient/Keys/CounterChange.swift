import Wire

/// Why an increment was refused. The key is unchanged.
public enum CounterError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The value is not a signed 64-bit integer in decimal digits.
    case notAnInteger
    /// The sum is outside the range of a signed 64-bit integer.
    case overflow(value: Int64, by: Int64)

    /// One line for people.
    public var description: String {
        switch self {
        case .notAnInteger: "the value is not a signed 64-bit integer"
        case .overflow(let value, let amount): "\(value) + \(amount) does not fit into a signed 64-bit integer"
        }
    }
}

/// The effect of several increments, in order, on the value of one key.
struct CounterChange: Equatable {
    struct Increment: Sendable {
        let amount: Int64
        /// Applies only if this increment creates the key.
        let ttlMs: UInt64?
    }

    /// For each increment, the value after it.
    private(set) var results: [Result<Int64, CounterError>] = []
    /// The value to write; nil if every increment was refused.
    private(set) var value: Int64?

    /// - Parameter stored: the present value; nil, for none, counts as 0.
    init(_ increments: [Increment], to stored: [UInt8]?) {
        guard let start = stored.map(Int64.init(counter:)) ?? 0 else {
            results = increments.map { _ in .failure(.notAnInteger) }
            return
        }
        for increment in increments {
            let before = value ?? start
            let (sum, isOverflow) = before.addingReportingOverflow(increment.amount)
            results.append(isOverflow ? .failure(.overflow(value: before, by: increment.amount)) : .success(sum))
            if !isOverflow { value = sum }
        }
    }
}

/// The expiry that increments of a key aim to keep.
///
/// A write can only state a time to live, of at least a second, so every rewrite moves the expiry a little. Aiming at the expiry that was
/// seen first keeps those errors from adding up, and keeps a busy counter from living forever.
struct CounterExpiry: Equatable, Sendable {
    enum Step: Equatable {
        case write(ttlMs: UInt64)
        /// The key has outlived its expiry through a write in its last second. Another write would extend it again.
        case waitForExpiry(ms: UInt64)
    }

    /// In milliseconds since 1970.
    let dueMs: UInt64

    /// Keeps `remembered` if increments since then explain the stored expiry. Otherwise another write has set a new one.
    /// - Parameters:
    ///   - writtenMs: the time of the stored version.
    ///   - driftMs: how far two clocks may differ.
    static func target(storedMs: UInt64, writtenMs: UInt64, remembered: CounterExpiry?, driftMs: UInt64)
        -> CounterExpiry
    {
        guard let dueMs = remembered?.dueMs, writtenMs <= dueMs + driftMs, storedMs + driftMs >= dueMs,
            storedMs <= max(dueMs, writtenMs + WireLimits.ttlMsRange.lowerBound) + driftMs
        else { return CounterExpiry(dueMs: storedMs) }
        return CounterExpiry(dueMs: dueMs)
    }

    func step(storedMs: UInt64, nowMs: UInt64) -> Step {
        guard nowMs < dueMs else { return .waitForExpiry(ms: storedMs - min(storedMs, nowMs)) }
        let range = WireLimits.ttlMsRange
        return .write(ttlMs: min(max(dueMs - nowMs, range.lowerBound), range.upperBound))
    }
}
