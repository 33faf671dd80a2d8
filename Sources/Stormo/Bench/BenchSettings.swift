package import Settings

/// Settings of `stormo bench`.
package enum BenchSettings {
    static let concurrency = Setting.list(
        .bench, "concurrency", default: "1,32,256", of: "1 to 4096", countMax: 16,
        "Operations in flight at the same time; one run for each number."
    ) { text in Int(text).flatMap { (1...4_096).contains($0) ? $0 : nil } }
    static let duration = Setting.duration(
        .bench, "duration", default: "10s", in: 100...3_600_000, "How long each run measures.")
    static let warmUp = Setting.duration(
        .bench, "warm-up", default: "1s", in: 0...600_000,
        "How long each run goes on before it is measured.")
    static let keys = Setting.integer(
        .bench, "keys", default: 10_000, in: 1...10_000_000, unit: "keys",
        "Number of keys that are written and read in turn.")
    static let valueBytes = Setting.integer(
        .bench, "value-bytes", default: 100, in: 1...1_048_576, unit: "bytes",
        "Size of the values, which are JSON with random numbers.")
    static let incompressible = Setting.toggle(
        .bench, "incompressible", "Write values and records of random characters, which LZ4 cannot shrink.")
    static let fill = Setting.toggle(
        .bench, "fill", default: true,
        "Write every key before `bench kv get` or `bench kv scan` measures. Turn it off to read keys that are already stored."
    )
    static let recordBytes = Setting.integer(
        .bench, "record-bytes", default: 200, in: 64...65_536, unit: "bytes", "Size of the records, which are JSON.")
    static let batch = Setting.integer(
        .bench, "batch", default: 1, in: 1...1_000, unit: "records",
        "Records in one publish.")
    static let rate = Setting.list(
        .bench, "rate", default: "2000", of: "1 to 1000000", countMax: 16,
        "Records per second of `bench topic flow`; one run for each number."
    ) { text in Int(text).flatMap { (1...1_000_000).contains($0) ? $0 : nil } }
    static let fetchBytes = Setting.bytes(
        .bench, "fetch-bytes", default: "256KiB", in: 1_024...(8 << 20),
        "Most bytes in one fetch.")
    static let topic = Setting.text(
        .bench, "topic", default: "bench", bytesMax: 255,
        "Topic that records are written to and read from.")
    static let traces = Setting.choice(
        .bench, "traces", default: "none", of: BenchTraces.allCases.map(\.rawValue),
        "Whether each operation is a trace of its own: passed along, or recorded by the nodes too.")
    static let pids = Setting.list(
        .bench, "pids", of: "process id", countMax: 64,
        "Processes whose CPU time is measured. Default: those of the `stormo up` over --data."
    ) { text in Int32(text).flatMap { $0 > 0 ? $0 : nil } }

    static let gateway = Setting.address(
        .bench, "gateway",
        "Gateway that `bench http` measures, without TLS. Default: that of the `stormo up` over --data, else 127.0.0.1:8080."
    )
    static let token = Setting.text(
        .bench, "token", channels: .secret, "Bearer token that `bench http` shows. Default: none.")

    /// In the order of the reference.
    package static let all: [SettingDefinition] = [
        concurrency.definition, duration.definition, warmUp.definition, keys.definition, valueBytes.definition,
        incompressible.definition, fill.definition, recordBytes.definition, batch.definition, rate.definition,
        fetchBytes.definition, topic.definition, traces.definition, pids.definition, gateway.definition,
        token.definition,
    ]
}

extension SettingSection {
    /// `stormo bench`.
    static let bench = SettingSection("bench", title: "stormo bench")
}
