/// Writes metrics in the text format of Prometheus (version 0.0.4).
package struct PrometheusText {
    /// The text so far.
    package private(set) var text = ""

    /// A text without metrics.
    package init() {}

    /// Begins a metric: what it is and of which type .
    package mutating func begin(_ name: String, _ type: MetricType, _ help: String) {
        text += "# HELP \(name) \(help)\n# TYPE \(name) \(type.rawValue)\n"
    }

    /// One value.
    package mutating func sample(
        _ name: String, _ labels: [(String, String)] = [], _ value: some CustomStringConvertible
    ) {
        text += name
        if !labels.isEmpty {
            text += "{" + labels.map { "\($0)=\"\(Self.escaped($1))\"" }.joined(separator: ",") + "}"
        }
        text += " \(value)\n"
    }

    /// Works on scalars: as a `Character`, CR LF is not a line feed, and a quote with a combining mark is not a quote. The format
    /// has no other escapes, and allows every other scalar in a label value.
    private static func escaped(_ text: String) -> String {
        var escaped = ""
        for scalar in text.unicodeScalars {
            switch scalar {
            case "\\": escaped += "\\\\"
            case "\"": escaped += "\\\""
            case "\n": escaped += "\\n"
            default: escaped.unicodeScalars.append(scalar)
            }
        }
        return escaped
    }
}
