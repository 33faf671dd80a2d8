package import ArgumentParser
import CommandKit
import Settings

/// The subcommands of `stormo bench` that name no application.
package enum Benchmarks {
    /// In the order of the help.
    package static let commands: [any ParsableCommand.Type] = [
        KeyBenchCommand.self, TopicBenchCommand.self, HTTPBenchCommand.self,
    ]
}

/// The settings that every benchmark takes.
enum BenchScope: SettingScope {
    static let definitions = ClientScope.definitions + BenchSettings.all
}

/// `stormo bench kv`.
struct KeyBenchCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(commandName: "kv", abstract: "Measure keys.")

    /// What is done with keys.
    enum Operation: String, ExpressibleByArgument, CaseIterable {
        case put, get, mixed, cas, txn, scan, fill
    }

    @Argument(
        help:
            "put, get, mixed (put and get by turns), cas, txn (checks and writes two keys), scan (100 keys), or fill (each key once, for at most --duration)."
    )
    var operation: Operation
    @Flag(help: "Make one key of each txn a counter that all of them increment.") var hotKey = false
    @OptionGroup var flags: SettingFlags<BenchScope>
    @OptionGroup var format: OutputOptions

    func run() async throws {
        guard !hotKey || operation == .txn else { throw ValidationError("--hot-key applies only to txn") }
        let context = try CommandContext(flags)
        let bytes = try context.settings.value(BenchSettings.valueBytes)
        let count = try context.settings.value(BenchSettings.keys)
        let values = BenchValues(
            bytes: bytes, isIncompressible: try context.settings.value(BenchSettings.incompressible))
        let keys = BenchKeys(
            count: count, values: values, isFilledFirst: try context.settings.value(BenchSettings.fill))
        let parameters = ["value bytes": bytes, "keys": count]
        let runner = try BenchRunner(context, parameters: parameters, itemName: operation == .scan ? "keys" : nil)
        switch operation {
        case .put: try await runner.run(KeyPutWorkload(keys: keys), format)
        case .get: try await runner.run(KeyGetWorkload(keys: keys), format)
        case .mixed: try await runner.run(KeyMixedWorkload(keys: keys), format)
        case .cas: try await runner.run(KeyCompareAndSetWorkload(keys: keys), format)
        case .txn: try await runner.run(TransactionWorkload(values: values, hasHotKey: hotKey), format)
        case .scan: try await runner.run(KeyScanWorkload(keys: keys), format)
        case .fill: try await runner.fill(keys, format)
        }
    }
}

/// `stormo bench topic`.
struct TopicBenchCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(commandName: "topic", abstract: "Measure topics.")

    /// What is done with topics.
    enum Operation: String, ExpressibleByArgument, CaseIterable {
        case publish, consume, flow
    }

    @Argument(help: "publish, consume, or flow (both at a fixed rate: the time from producer to consumer).")
    var operation: Operation
    @OptionGroup var flags: SettingFlags<BenchScope>
    @OptionGroup var format: OutputOptions

    func run() async throws {
        let context = try CommandContext(flags)
        let bytes = try context.settings.value(BenchSettings.recordBytes)
        let topic = try context.settings.value(BenchSettings.topic)
        let batch = try context.settings.value(BenchSettings.batch)
        let records = BenchRecords(
            bytes: bytes, isIncompressible: try context.settings.value(BenchSettings.incompressible))
        switch operation {
        case .publish:
            let runner = try BenchRunner(
                context, parameters: ["record bytes": bytes, "batch": batch], itemName: "records")
            try await runner.run(TopicPublishWorkload(records: records, topic: topic, batch: batch), format)
        case .consume:
            let fetchBytes = try context.settings.value(BenchSettings.fetchBytes)
            let runner = try BenchRunner(
                context, parameters: ["record bytes": bytes, "fetch bytes": fetchBytes], itemName: "records")
            try await runner.run(
                TopicConsumeWorkload(records: records, topic: topic, fetchBytes: fetchBytes), format)
        case .flow:
            let runner = try BenchRunner(context, parameters: ["record bytes": bytes], itemName: nil)
            try await runner.flow(
                records, topic, rates: try context.settings.value(BenchSettings.rate),
                logger: context.logger("bench"), format)
        }
    }
}
