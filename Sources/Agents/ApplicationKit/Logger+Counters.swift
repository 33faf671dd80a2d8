package import Logging

extension Logger {
    /// Logs the end of an agent with each stored property of `counters` as a `name=value` pair.
    package func logEnd(of agent: String, counters: some Sendable) {
        var metadata: Metadata = [:]
        for case (let name?, let value) in Mirror(reflecting: counters).children {
            metadata[name.map { $0.isUppercase ? "_\($0.lowercased())" : "\($0)" }.joined()] = "\(value)"
        }
        info("\(agent) ended", metadata: metadata)
    }
}
