/// The limits at which a node refuses a watch as `overloaded`. Unlike other overloads, they last until another watch ends. Clients
/// recognise them by these words, which all releases send.
package enum WatchRefusal: String, CaseIterable {
    case prefixes = "prefixes are watched already"
    case keys = "keys are watched already"
    case waiters = "requests wait for this prefix already"

    /// Nil for the detail of any other error.
    package init?(detail: String) {
        let words = detail.drop { $0 != " " }.dropFirst()
        guard let found = Self.allCases.first(where: { words.hasPrefix($0.rawValue) }) else { return nil }
        self = found
    }

    /// The beginning of the error's detail.
    package func detail(limit: Int) -> String { "\(limit) \(rawValue)" }
}
