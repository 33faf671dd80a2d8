/// What the values of a metric are, as Prometheus has it.
package enum MetricType: String, Sendable, Hashable {
    /// Only grows, and begins at 0 with each start.
    case counter
    /// Goes up and down.
    case gauge
    /// Counts by upper bounds, with sum and count.
    case histogram
}

/// A metric as it is documented.
package struct MetricDefinition: Sendable, Hashable {
    /// Its name, with its unit.
    package let name: String
    package let type: MetricType
    /// What it says, in one sentence.
    package let help: String
    /// Labels that it has.
    package let labels: [String]

    package init(_ name: String, _ type: MetricType, _ help: String, labels: [String] = []) {
        self.name = name
        self.type = type
        self.help = help
        self.labels = labels
    }
}
