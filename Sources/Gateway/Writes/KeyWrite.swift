import Claims
import JSON
import StormoClient
import Wire

/// A put or a deletion of one key. It throws 412 or 409 if its requirement does not hold.
struct KeyWrite: RetriableWrite {
    enum Requirement {
        case version(WriteCondition)
        case value(ExpectedValue)

        /// Nil for a request without a condition.
        init?(_ condition: WriteCondition) {
            guard condition != .none else { return nil }
            self = .version(condition)
        }
    }

    let services: GatewayServices
    let key: Key
    /// Nil deletes the key.
    let value: [UInt8]?
    var ttlMs: UInt64?
    let requirement: Requirement?
    /// Of a write without a requirement.
    var consistency = Consistency.quorum

    private var client: StormoClient { services.client }

    func change(if condition: Condition = .none) -> RegisterChange {
        value.map { .put(value: $0, ttlMs: ttlMs, condition: condition) } ?? .delete(condition: condition)
    }

    func wakeReaders() { services.context.keyWaits.wake(CollectionOfOne(key)) }

    /// Its value could be another client's, so only a name shows whose write it is.
    var needsNamedID: Bool { requirement != nil }

    func perform(number: UInt64?) async throws -> WriteAnswer { try await write(through: nil) }

    func resume(_ resumption: Resumption, number: UInt64?) async throws -> WriteAnswer {
        let forgottenMs = try await client.forgottenMs(ofWritesSince: resumption.since.time, of: key)
        let cell = try await client.cell(of: key, consistency: .serial)
        // A quorum read cannot confirm a write to all replicas.
        let isRecognisable = requirement == nil && consistency != .all
        let effect: Cell.Content = value.map { .value($0) } ?? .tombstone
        switch resumption.verdict(on: cell?.version, holdsEffect: isRecognisable && cell?.content == effect) {
        case .unchanged:
            // The key may have been written, deleted and forgotten.
            guard cell != nil || client.clusterTimeMs < forgottenMs else { throw Problem.unfinished }
            return try await write(through: nil)
        case .done: return WriteAnswer(applied: true, version: cell?.version, expiryMs: cell?.expiryMs, current: nil)
        case .unknown: throw Problem.unfinished
        }
    }

    func performFirst(_ id: WriteID, name: UInt64) async throws -> WriteAnswer {
        // The first attempt at a write without a condition is part of a batch.
        guard requirement != nil else { throw Problem.invalidParameter("first", "needs a condition") }
        return try await write(through: NamedWrites(by: client, named: name, within: id.window))
    }

    func retry(_ id: WriteID, name: UInt64, _ resumption: Resumption?) async throws -> WriteAnswer {
        guard requirement != nil else {
            guard consistency == .quorum else { throw Problem.notPlainWrite }
            defer { wakeReaders() }
            let begunBy = resumption?.since.time ?? client.hybridTime
            return try await client.retry(change(), of: key, after: id.window, begunBy: begunBy)
        }
        switch try await client.verdict(onWritesNamed: name, of: key, after: id.window) {
        case .done(let answer): return answer
        case .unknown:
            throw Problem(
                .outcomeUnknown("others have written \(key) since the first attempt, or node.grace has passed"))
        case .missing:
            let named = NamedWrites(by: client, named: name, within: nil)
            do { return try await write(through: named) } catch var problem as Problem {
                // No earlier attempt has acted, so a refusal is true of them all.
                if problem.reach == .attempt { problem.statedReach = .request }
                throw problem
            }
        }
    }

    /// A first attempt is a quorum write, so its result says nothing about another consistency.
    var entries: [AttemptEntry] { requirement != nil || consistency == .quorum ? [AttemptEntry(key, change())] : [] }

    func results(of answer: WriteAnswer) -> [AttemptResult] { [AttemptResult(.success(answer))] }

    func outcome(recalling results: [AttemptResult]) -> WriteAnswer? { try? results.first?.writeAnswer.get() }

    private func write(through named: NamedWrites?) async throws -> WriteAnswer {
        defer { wakeReaders() }
        switch requirement {
        case nil: return try await client.write(key, change(), consistency: consistency)
        case .version(let condition)?:
            return try await condition.apply(to: key, services.context) { wanted throws(ClientError) in
                if let named { return try await named.write(key, change(if: wanted)) }
                guard let value else { return try await client.delete(key, if: wanted) }
                return try await client.compareAndSet(key, value, if: wanted, ttlMs: ttlMs)
            }
        case .value(let expected)?:
            if let named { return try await set(if: expected, in: named) }
            return try await set(if: expected, in: client)
        }
    }

    private func set(if expected: ExpectedValue, in keys: some KeyStore) async throws -> WriteAnswer {
        guard let value else { preconditionFailure("only a put compares values") }
        let comparison = ValueComparison(client: keys, attemptsMax: services.configuration.limits.casAttemptsMax)
        switch try await comparison.set(key, to: value, if: expected, ttlMs: ttlMs) {
        case .applied(let answer): return answer
        case .different(let current): throw Problem.comparisonFailed(current: current)
        case .contended:
            services.metrics.count(.casContended)
            throw Problem.overloaded("others keep changing \(key)")
        }
    }
}

extension Problem {
    fileprivate static func comparisonFailed(current: VersionedValue?) -> Problem {
        var problem = conflict("comparison_failed", "the value is not the one that was expected")
        problem.members = { writer in
            writer.member("ok", false)
            if let current {
                writer.storedValue(current.value, name: "current", nullMeans: .absent)
            } else {
                writer.name("current")
                writer.null()
            }
            writer.member("version", current?.version.description)
        }
        return problem
    }
}
