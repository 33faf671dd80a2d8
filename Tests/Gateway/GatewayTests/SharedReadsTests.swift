import Synchronization
import Testing

@testable import Gateway

/// Many who ask for one thing at the same moment.
@Suite struct SharedReadsTests {
    /// Reads that end when the test says so, each with its number as the answer.
    private final class Reads: Sendable {
        let begun = Mutex<[(question: String, done: @Sendable (Int) -> Void)]>([])
        let shared = Mutex(0)
        let answers = Mutex<[String: Int]>([:])

        var reads: SharedReads<String, Int> {
            SharedReads(countShared: { count in self.shared.withLock { $0 += count } }) { question, _, done in
                self.begun.withLock { $0.append((question, done)) }
            }
        }

        func note(_ caller: String) -> @Sendable (Int) -> Void {
            { answer in self.answers.withLock { $0[caller] = answer } }
        }

        /// Ends the read of a number, counted from 0.
        func end(_ number: Int) { begun.withLock { $0[number] }.done(number) }
    }

    @Test func `an answer is of a read that began after it was asked for`() {
        let scene = Reads()
        let reads = scene.reads
        reads.answer("k", scene.note("first"))
        reads.answer("k", scene.note("second"))
        reads.answer("k", scene.note("third"))
        #expect(scene.begun.withLock(\.count) == 1)
        scene.end(0)
        #expect(scene.answers.withLock { $0 } == ["first": 0])
        // The next read has begun, for both.
        #expect(scene.begun.withLock(\.count) == 2)
        reads.answer("k", scene.note("fourth"))
        scene.end(1)
        #expect(scene.answers.withLock { $0 } == ["first": 0, "second": 1, "third": 1])
        scene.end(2)
        #expect(scene.answers.withLock { $0["fourth"] } == 2)
        #expect(scene.shared.withLock { $0 } == 1)
        // Nobody waits any more: whoever comes now begins a read.
        reads.answer("k", scene.note("fifth"))
        #expect(scene.begun.withLock(\.count) == 4)
    }

    @Test func `different questions do not wait for each other`() {
        let scene = Reads()
        let reads = scene.reads
        reads.answer("a", scene.note("a"))
        reads.answer("b", scene.note("b"))
        #expect(scene.begun.withLock { $0.map(\.question) } == ["a", "b"])
        scene.end(1)
        #expect(scene.answers.withLock { $0 } == ["b": 1])
    }
}
