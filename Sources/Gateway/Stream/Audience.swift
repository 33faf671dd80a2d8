/// The streams that have caught up with a source, and the rules by which they join it and fall behind.
///
/// Every member gets exactly the events that it would get alone. Members that stand together share their bytes.
protocol Audience<Member>: Sendable {
    associatedtype Member: Hashable
    /// Where a stream stands.
    associatedtype Place: Sendable

    /// Returns where the stream stands; nil if it is no member.
    mutating func release(_ member: Member) -> Place?

    /// What keeps the members' connections open.
    var keepAlives: [(text: StreamText, members: [Member])] { get }
}

/// What follows from an audience's step.
struct AudienceOutputs<Member, Place> {
    var deliveries: [(text: StreamText, members: [Member])] = []
    /// They are members no more, and go on alone at their places once the deliveries are written.
    var released: [(member: Member, place: Place)] = []
}

/// A rule of an audience that a test breaks on purpose, to show that it notices.
enum AudienceMutation: CaseIterable, Sendable {
    /// A stream of a topic joins although it is behind.
    case topicJoinsBehind
    /// A stream of a topic that is ahead gets the feed's events.
    case topicSeatsAhead
    /// A stream of a topic stays a member although an event did not fit.
    case topicKeepsUnserved
    /// A stream of a key joins although it lacks the state that was delivered last.
    case keyJoinsBehind
    /// A stream of a key gets a state that is not later than its own.
    case keyIgnoresOwnState
    /// A stream of a prefix joins although the feed's recent events do not reach back to it.
    case prefixJoinsAcrossGap
    /// A stream of a prefix gets the feed's events from before its own position.
    case prefixSeatsAhead
    /// A state that the feed has delivered before is withheld also from the streams that were not members then.
    case prefixWithholdsRepeats
}
