import Synchronization

/// Runs the requests of one call on many keys, some at a time and without tasks, which cost more than the requests do. Once the cluster
/// as a whole is unreachable, those that have not begun get that error.
package final class KeyFanOut<Value: Sendable>: Sendable {
    /// The result for one key.
    package typealias Outcome = Result<Value, ClientError>
    /// Starts the request of an index, and calls the completion once, on any thread.
    package typealias Request = @Sendable (Int, @escaping @Sendable (Outcome) -> Void) -> Void

    private struct State {
        var outcomes: [Outcome?]
        var next = 0
        var inFlight = 0
        /// One caller at a time starts requests, so that immediate completions do not recurse.
        var isStarting = true
        var outage: ClientError?
    }

    private enum Action {
        case start(Range<Int>)
        case wait
        case finish([Outcome])
    }

    private let state: Mutex<State>
    private let inFlightMax: Int
    private let request: Request
    private let completion: @Sendable ([Outcome]) -> Void

    /// `completion` gets the outcomes in the order of their indices.
    package static func run(
        count: Int, inFlightMax: Int, request: @escaping Request, completion: @escaping @Sendable ([Outcome]) -> Void
    ) {
        guard count != 1 else { return request(0) { completion([$0]) } }
        KeyFanOut(count, inFlightMax, request, completion).startRequests()
    }

    private init(
        _ count: Int, _ inFlightMax: Int, _ request: @escaping Request,
        _ completion: @escaping @Sendable ([Outcome]) -> Void
    ) {
        state = Mutex(State(outcomes: Array(repeating: nil, count: count)))
        (self.inFlightMax, self.request, self.completion) = (inFlightMax, request, completion)
    }

    private func startRequests() {
        while true {
            switch nextAction() {
            case .start(let indices): for index in indices { request(index) { self.store($0, at: index) } }
            case .wait: return
            case .finish(let outcomes): return completion(outcomes)
            }
        }
    }

    private func nextAction() -> Action {
        state.withLock { state in
            let count = min(state.outcomes.count - state.next, inFlightMax - state.inFlight)
            guard count > 0, state.outage == nil else {
                state.isStarting = false
                let skipped = Outcome.failure(state.outage ?? .closed)
                return state.inFlight > 0 ? .wait : .finish(state.outcomes.map { $0 ?? skipped })
            }
            state.inFlight += count
            state.next += count
            return .start(state.next - count..<state.next)
        }
    }

    private func store(_ outcome: Outcome, at index: Int) {
        let isStarting = state.withLock { state in
            state.outcomes[index] = outcome
            state.inFlight -= 1
            if case .failure(let error) = outcome, error.isOutage { state.outage = error }
            return exchange(&state.isStarting, with: true)
        }
        if !isStarting { startRequests() }
    }
}
