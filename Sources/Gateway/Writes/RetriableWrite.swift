import Claims
import Wire

/// A write that says what each kind of attempt at it does. ``WritePath`` chooses among them.
protocol RetriableWrite: Sendable {
    associatedtype Outcome: Sendable

    /// Whether only a write id that begins with `w2` can stand for it.
    var needsNamedID: Bool { get }

    /// No earlier attempt has acted. `number` is shared by all attempts with one `Idempotency-Key`, and nil without a key.
    func perform(number: UInt64?) async throws -> Outcome
    /// An earlier attempt with the same `Idempotency-Key` may have acted.
    func resume(_ resumption: Resumption, number: UInt64?) async throws -> Outcome
    /// Writes only within the window of the id. `name` stands for the id and its user.
    func performFirst(_ id: WriteID, name: UInt64) async throws -> Outcome
    /// The first attempt may have acted. With a `resumption`, an earlier retry may have too.
    func retry(_ id: WriteID, name: UInt64, _ resumption: Resumption?) async throws -> Outcome

    /// What a gateway compares before it recalls a first attempt. Empty if it remembers none.
    var entries: [AttemptEntry] { get }
    /// One result for each of ``entries``.
    func results(of outcome: Outcome) -> [AttemptResult]
    /// Nil if the results leave the outcome to a retry.
    func outcome(recalling results: [AttemptResult]) -> Outcome?
}

extension RetriableWrite {
    var entries: [AttemptEntry] { [] }
    func results(of outcome: Outcome) -> [AttemptResult] { [] }
    func outcome(recalling results: [AttemptResult]) -> Outcome? { nil }
}
