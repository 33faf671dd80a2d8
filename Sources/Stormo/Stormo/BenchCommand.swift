import ArgumentParser
import Bench

/// `stormo bench`: measures a running cluster.
struct BenchCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "bench",
        abstract: "Measure a running cluster: throughput, times, processor time.",
        discussion: """
            A closed loop: each of the given number of callers sends its next operation when the last one was answered. \
            `topic flow` is an open loop: records are due at a fixed rate whatever became of those before. \
            Compare numbers of one machine and one hour only. The exit code is 1 if any measured operation failed.
            """,
        subcommands: Benchmarks.commands + Applications.benchmarks)
}
