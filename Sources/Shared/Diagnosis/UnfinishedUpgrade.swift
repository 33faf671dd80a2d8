import StormoClient
import Wire

/// Names the processes that lack features of this program. They work, so this is a note and no problem.
struct UnfinishedUpgrade {
    /// One line, or none if no process is older.
    let notes: [String]

    init(_ answers: ClusterAnswers) {
        let older = answers.features?.lacking(.known).map(\.label) ?? []
        notes =
            older.isEmpty
            ? []
            : ["upgrade \(ClusterFeatures.list(older)): data that an older version cannot read is refused until then"]
    }
}
