import NIOCore
import Synchronization

/// Decides when a request with many entries stops waiting for its slow ones: once the caller's patience has ended, and at least half of the
/// entries have a result. With fewer, the cluster is slow, and asking again would only add to its work.
struct SlowKeyRule<Value> {
    private var results: [Value?]
    private var count = 0
    private var isOverdue = false
    private var hasEnded = false

    init(keys: Int) { results = Array(repeating: nil, count: keys) }

    /// Each of these methods returns the results so far if the request ends now, which happens at most once.
    mutating func store(_ value: Value, at index: Int) -> [Value?]? {
        results[index] = value
        count += 1
        return count == results.count ? end() : endIfDue()
    }

    mutating func endPatience() -> [Value?]? {
        isOverdue = true
        return endIfDue()
    }

    mutating func end() -> [Value?]? { exchange(&hasEnded, with: true) ? nil : results }

    private mutating func endIfDue() -> [Value?]? { isOverdue && 2 * count >= results.count ? end() : nil }
}

/// Applies ``SlowKeyRule`` with a timer, and calls `completion` once.
final class SlowKeyCutoff<Value: Sendable>: Sendable {
    private let rule: Mutex<SlowKeyRule<Value>>
    private let completion: @Sendable ([Value?]) -> Void

    init(keys: Int, completion: @escaping @Sendable ([Value?]) -> Void) {
        rule = Mutex(SlowKeyRule(keys: keys))
        self.completion = completion
    }

    @discardableResult
    func startTimer(ms: Int, on loop: any EventLoop) -> Scheduled<Void> {
        loop.scheduleTask(in: .milliseconds(Int64(ms))) { [weak self] in
            guard let self, let results = rule.withLock({ $0.endPatience() }) else { return }
            completion(results)
        }
    }

    func store(_ value: Value, at index: Int) {
        if let results = rule.withLock({ $0.store(value, at: index) }) { completion(results) }
    }

    func finish(with all: [Value]) {
        if rule.withLock({ $0.end() }) != nil { completion(all) }
    }
}
