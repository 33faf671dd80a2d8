package import Wire

/// The next value of a queue's `ClosedLetters`, and the version from which it was made.
package struct LetterClosure: Hashable, Sendable {
    let letters: ClosedLetters
    let version: Ballot?

    package init(_ letters: ClosedLetters, replacing version: Ballot?) {
        self.letters = letters
        self.version = version
    }
}

/// A round that returns messages to their partition and closes their dead letters, both or neither.
package struct RedriveCommit: Hashable, Sendable {
    package let state: [UInt8]
    /// The version of the state on which the round was planned; nil if it was never written.
    package let base: Ballot?
    let closure: LetterClosure

    /// Either check keeps a repeated transaction from applying twice.
    package func transaction(stateKey: Key, lettersKey: Key) -> Transact {
        Transact(
            checks: [(stateKey, base), (lettersKey, closure.version)].map {
                Transact.Check(key: $0, kind: $1 == nil ? .absent : .version, version: $1 ?? .zero)
            },
            reads: [stateKey],
            writes: [
                .init(key: stateKey, kind: .put, value: state),
                .init(key: lettersKey, kind: .put, value: closure.letters.encoded),
            ])
    }

    /// Returns nil if only the letters have changed, which no further round can mend.
    package static func outcome(of response: Transacted) -> QueueRegister.Outcome? {
        guard !response.failures.isEmpty else { return .applied(response.writes.first?.version) }
        return response.failures.contains { $0.index == 0 } ? .found(response.reads.first?.cell) : nil
    }
}
