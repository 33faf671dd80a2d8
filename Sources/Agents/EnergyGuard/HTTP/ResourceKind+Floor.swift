import Gateway

extension ResourceKind {
    /// A floor, by its number as the routes spell it: `03` would never match.
    static let floor = ResourceKind("floor", expected: "a floor's number, such as 3", allowsPrefixes: false) { text in
        Int(text).map { $0 >= 0 && String($0) == text } ?? false
    }
}

extension Identity {
    /// The floors that the client may read; nil for all.
    var readableFloors: Set<Int>? {
        let patterns = readable(.floor)
        guard !patterns.contains(where: { $0.isPrefix && $0.bytes.isEmpty }) else { return nil }
        return Set(patterns.compactMap { Int($0.description) })
    }
}
