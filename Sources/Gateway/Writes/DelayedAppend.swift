import Claims
import StormoClient
import Wire

/// A publish that has delayed records. They are stored first, so that their refusal leaves nothing behind.
struct DelayedAppend: RetriableWrite {
    struct Outcome {
        var stored: [ScheduledRecord]
        /// See ``DelayedOutcome``.
        var unknownCount = 0
        var error: ClientError?
        var others = PublishOutcome(places: [])
    }

    let delayed: [DelayedRecord]
    /// The records that are not delayed.
    let others: RecordAppend

    var needsNamedID: Bool { true }

    func perform(number: UInt64?) async -> Outcome {
        await storeDelayed(number: number) { await others.perform(number: number) }
    }

    func resume(_ resumption: Resumption, number: UInt64?) async -> Outcome {
        await storeDelayed(number: number) { await others.resume(resumption, number: number) }
    }

    func performFirst(_ id: WriteID, name: UInt64) async throws -> Outcome {
        Outcome(stored: [try await soleRecord(id, name: name).store(by: others.client)])
    }

    func retry(_ id: WriteID, name: UInt64, _ resumption: Resumption?) async throws -> Outcome {
        Outcome(stored: [try await soleRecord(id, name: name).retry(by: others.client)])
    }

    private func storeDelayed(number: UInt64?, thenAppend append: () async -> PublishOutcome) async -> Outcome {
        let later = await others.client.publishEach(
            others.topic, delayed: delayed, idempotencyKey: number.map(Hex.fixed))
        var outcome = Outcome(stored: later.stored, unknownCount: later.unknownCount, error: later.error)
        guard later.error == nil, !others.records.isEmpty else { return outcome }
        outcome.others = await append()
        outcome.error = outcome.others.error.map {
            .outcomeUnknown("the delayed records are stored, but not all others (\($0))")
        }
        return outcome
    }

    private func soleRecord(_ id: WriteID, name: UInt64) throws(Problem) -> NamedDelay {
        guard delayed.count == 1, others.records.isEmpty,
            let record = NamedDelay(delayed[0], in: others.topic, named: name, within: id.window)
        else { throw .notPlainWrite }
        return record
    }
}
