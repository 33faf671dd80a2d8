/// The made files of `deploy/sample-data`.
package enum SampleData {
    /// Each file's name and how it is made.
    package static let files: [(name: String, text: @Sendable () -> String)] = [
        ("orders.csv", { OrderDay.csv(seed: 1) }), ("meter.csv", { MeterWeeks.csv(seed: 1) }),
    ]
}
