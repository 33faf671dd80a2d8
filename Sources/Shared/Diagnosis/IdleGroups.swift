/// Finds the consumer groups that seem abandoned. Only an operator can know that, so their positions stay.
struct IdleGroups {
    private static let idleDaysMin: UInt64 = 30
    private static let namedMax = 3

    private let names: [String]

    init(_ answers: ClusterAnswers) {
        names = answers.groupsIdleMs.filter { $0.value >= Self.idleDaysMin * 86_400_000 }.keys.sorted()
    }

    var notes: [String] {
        guard !names.isEmpty else { return [] }
        // A group's name may hold control characters.
        let named = names.prefix(Self.namedMax).map(\.debugDescription) + (names.count > Self.namedMax ? ["…"] : [])
        let subject = names.count == 1 ? "1 consumer group has" : "\(names.count) consumer groups have"
        return [
            "\(subject) had no member for \(Self.idleDaysMin) days (\(named.joined(separator: ", "))): 'stormo group delete NAME' removes one"
        ]
    }
}
