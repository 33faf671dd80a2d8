import Wire

/// All keys and partitions as one object whose operations take one step each. It knows nothing of intents, slots or ballots.
///
/// Every value is a number that only one operation produces, so comparing values stands for comparing versions and lock tokens.
struct SerialModel: SequentialModel {
    enum Effect: Hashable {
        case put(Int64, isMortal: Bool)
        case delete
        case add(Int64)
        /// The value of a queue is its deliveries' token, followed by one bit for each of its two unsettled messages.
        case ack(message: Int, token: Int64)
    }

    /// What an operation does with one key.
    struct Step: Hashable {
        let key: Int
        var reads = false
        /// The inner nil expects no value.
        var expected: Int64??
        var effect: Effect?
    }

    struct Result: Hashable {
        var isApplied = true
        var reads: [Int64?] = []
    }

    struct Request: Hashable {
        /// Retries under one idempotency key share it.
        var id = 0
        var steps: [Step] = []
        var isIdempotent = false
        /// An overwrite does not wait for the records of the transaction before it.
        var isOverwrite = false
        /// For each partition that it publishes to, where the log has this very request's record.
        var offsets: [Int: Offset?] = [:]
        /// Nil if the client never learnt it.
        var result: Result?
    }

    enum Operation: Hashable {
        case request(Request)
        case expire(key: Int, writer: Int)
    }

    struct State: Hashable {
        struct Cell: Hashable {
            var value: Int64?
            /// The request that gave the value a time to live.
            var mortalBy: Int?
            /// The requests that have yet to see the value. It never returns, so no order can replace it before them.
            var readersLeft = 0
            /// For each partition, the offset before which no transaction on this key may publish.
            var published = SIMD2<UInt64>.zero
        }

        var cells: [Cell]
        var outcomes: [Int: Result] = [:]
    }

    let initial: State

    /// How many requests of the history saw each value.
    private var readers: [Int64: Int] = [:]

    /// Knowing the history lets the search drop a wrong order at once.
    init(keys: Int, history: [Operation] = []) {
        initial = State(cells: Array(repeating: State.Cell(), count: keys))
        for case .request(let request) in history where !request.isIdempotent {
            for case let value? in request.result?.reads ?? [] { readers[value, default: 0] += 1 }
        }
    }

    func apply(_ operation: Operation, to state: State) -> State? {
        var state = state
        switch operation {
        case .expire(let key, let writer):
            guard state.cells[key].mortalBy == writer, state.cells[key].readersLeft <= 0 else { return nil }
            (state.cells[key].value, state.cells[key].mortalBy) = (nil, nil)
        case .request(let request):
            let stored = request.isIdempotent ? state.outcomes[request.id] : nil
            let result = stored ?? Self.result(of: request, in: state)
            let hasEffect = stored == nil && result.isApplied
            guard request.result ?? result == result, request.offsets.values.allSatisfy({ ($0 != nil) == hasEffect })
            else { return nil }
            if request.isIdempotent { state.outcomes[request.id] = result }
            for step in request.steps where step.reads && request.result != nil && !request.isIdempotent {
                state.cells[step.key].readersLeft = max(0, state.cells[step.key].readersLeft - 1)
            }
            for step in request.steps where hasEffect {
                guard apply(step, of: request, to: &state.cells[step.key]) else { return nil }
            }
        }
        return state
    }

    private static func result(of request: Request, in state: State) -> Result {
        var result = Result()
        for step in request.steps {
            let value = state.cells[step.key].value
            if step.reads { result.reads.append(value) }
            if let expected = step.expected, expected != value { result.isApplied = false }
            if case .ack(let message, let token)? = step.effect,
                (value ?? 0) >> 2 != token || (value ?? 0) & 1 << message == 0
            {
                result.isApplied = false
            }
        }
        return result
    }

    /// Returns false if the request's records precede those of an earlier writer of the key.
    private func apply(_ step: Step, of request: Request, to cell: inout State.Cell) -> Bool {
        for case (let partition, let offset?) in request.offsets {
            guard offset >= cell.published[partition] else { return false }
            if step.effect != nil { cell.published[partition] = offset + 1 }
        }
        if request.isOverwrite { cell.published = .zero }
        switch step.effect {
        case .put(let value, let isMortal): (cell.value, cell.mortalBy) = (value, isMortal ? request.id : nil)
        case .delete: (cell.value, cell.mortalBy) = (nil, nil)
        case .add(let amount): cell.value = (cell.value ?? 0) + amount
        case .ack(let message, _): cell.value? &= ~(1 << message)
        case nil: return true
        }
        return exchange(&cell.readersLeft, with: cell.value.flatMap { readers[$0] } ?? 0) == 0
    }
}
