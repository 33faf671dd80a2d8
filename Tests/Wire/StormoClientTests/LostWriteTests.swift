import Testing
import Wire

@testable import StormoClient

/// What a key says of a write whose node went away.
@Suite struct LostWriteTests {
    private static let sentMs: UInt64 = 1_000_000
    private static let sentAt = HybridTime(milliseconds: sentMs)

    private func write(_ change: RegisterChange, _ consistency: Consistency = .quorum) -> LostWrite? {
        LostWrite(
            .writeRequest(WriteRequest(key: Key("a"), consistency: consistency, change: change)), sentAt: Self.sentAt,
            driftMaxMs: 500)
    }

    private func put(ttlMs: UInt64? = nil) throws -> LostWrite {
        try #require(write(.put(value: [1], ttlMs: ttlMs, condition: .none)))
    }

    private func version(_ afterMs: Int64) -> Ballot {
        Ballot(time: HybridTime(milliseconds: UInt64(Int64(Self.sentMs) + afterMs)), node: NodeID(1))
    }

    private func cell(_ value: [UInt8]?, _ afterMs: Int64, expiryMs: UInt64? = nil) -> Cell {
        Cell(
            version: version(afterMs), base: nil, content: value.map { .value($0) } ?? .tombstone, expiryMs: expiryMs)
    }

    @Test func onlyPlainOverwritesAreLookedFor() {
        #expect(write(.put(value: [1], ttlMs: nil, condition: .absent)) == nil)
        #expect(write(.delete(condition: .version(.zero))) == nil)
        #expect(write(.put(value: [1], ttlMs: nil, condition: .none), .any) == nil)
        #expect(write(.acquire(owner: "o", ttlMs: 1_000)) == nil)
        #expect(write(.delete(condition: .none)) != nil)
    }

    @Test func aWriteThatIsThereWasDone() throws {
        let answer = WriteAnswer(applied: true, version: version(3), expiryMs: nil, current: nil)
        #expect(try put().verdict(cell([1], 3)) == .done(answer))
        let lasting = try put(ttlMs: 60_000)
        let expiryMs = Self.sentMs + 60_003
        guard case .done(let answer) = lasting.verdict(cell([1], 3, expiryMs: expiryMs)) else {
            Issue.record("it was done")
            return
        }
        #expect(answer.expiryMs == expiryMs)
        #expect(lasting.verdict(cell([1], 3)) == .unknown, "the same value for ever is somebody else's")
    }

    @Test func aWriteThatIsNotThereIsRepeatedUnderACondition() throws {
        let change = { RegisterChange.put(value: [1], ttlMs: nil, condition: $0) }
        #expect(try put().verdict(nil) == .missing(change(.absent)))
        #expect(try put().verdict(cell(nil, -5)) == .missing(change(.absent)))
        #expect(try put().verdict(cell([2], -5)) == .missing(change(.version(version(-5)))))
        #expect(try put().verdict(cell([1], -5)) == .missing(change(.version(version(-5)))))
    }

    @Test func aDeletionIsDoneOnceNothingIsThere() throws {
        let deletion = try #require(write(.delete(condition: .none)))
        guard case .done = deletion.verdict(nil), case .done = deletion.verdict(cell(nil, -5)),
            case .done = deletion.verdict(cell(nil, 5))
        else {
            Issue.record("nothing is there")
            return
        }
        #expect(deletion.verdict(cell([2], -5)) == .missing(.delete(condition: .version(version(-5)))))
    }

    @Test func whatOthersWroteLaterHasOverwrittenIt() throws {
        let overwritten = WriteAnswer(applied: true, version: nil, expiryMs: nil, current: nil)
        #expect(try put().verdict(cell([2], 501)) == .done(overwritten))
        #expect(
            try put().verdict(cell([2], 499)) == .unknown, "it may have been written before, by a clock that is ahead")
    }

    @Test func aConditionalChangeOfOthersHasNotOverwrittenIt() throws {
        let deletion = try #require(write(.delete(condition: .none)))
        var swapped = cell([2], 900)
        swapped.base = version(-5)
        let repeated = LostWrite.Verdict.missing(.delete(condition: .version(version(900))))
        #expect(deletion.verdict(swapped) == repeated, "it found the value from before")
        let refusal = WriteAnswer(applied: false, version: nil, expiryMs: nil, current: swapped)
        #expect(deletion.verdict(refusal, after: cell([1], -5)) == repeated)
        swapped.base = version(3)
        #expect(try put().verdict(swapped) == .unknown, "its base may be this write, or another change")
    }

    @Test func aRefusedRepetitionWasOvertaken() throws {
        let found = cell([2], -5)
        func refused(_ current: Cell?) -> WriteAnswer {
            WriteAnswer(applied: false, version: nil, expiryMs: nil, current: current)
        }
        guard case .done = try put().verdict(refused(cell([3], 2_500)), after: found) else {
            Issue.record("another write came between")
            return
        }
        #expect(try put().verdict(refused(found), after: found) == .unknown, "it has only expired")
        #expect(try put().verdict(refused(nil), after: found) == .unknown)
    }
}
