import EnergyGuardRules

/// A floor's samples of one day (UTC), stored under `energy:p{n}:samples:{yyyy-mm-dd}`.
struct SampleDay: Equatable, Sendable, Codable {
    /// The register of energy drawn from the grid. Further registers take further names, which every writer preserves.
    static let imported = "import"
    /// The register of energy fed into the grid.
    private static let exported = "export"
    /// Precedes the time of the import in the name of a file's summed register. Such registers are read and preserved, and no new ones
    /// are written: see ``ImportMonth``.
    private static let filePrefix = "file:"

    private var version = 1
    /// ``FloorState/removedMs`` of the state that wrote it. Samples that a detector writes late do not survive a floor's removal.
    let generation: Int64?
    private(set) var registers: [String: RegisterSamples] = [:]
    private var power: PowerSamples?

    init(generation: Int64?) { self.generation = generation }

    /// The names of files' registers, the newest import first.
    var files: [String] { registers.keys.filter { $0.hasPrefix(Self.filePrefix) }.sorted(by: >) }

    /// The samples of the meter itself.
    var samples: MeterSamples {
        MeterSamples(drawn: registers[Self.imported], exported: registers[Self.exported], power: power)
    }

    /// The times of the first and the last sample of the meter and of files.
    var span: ClosedRange<Int64>? {
        ClosedRange(enclosing: [samples.span] + files.map { MeterSamples(drawn: registers[$0]).span })
    }

    /// Joins the registers that files have in some days, the newest import first.
    static func files(in days: [SampleDay]) -> [MeterSources.File] {
        var files: [String: [MeterSamples]] = [:]
        for day in days {
            for name in day.files { files[name, default: []].append(MeterSamples(drawn: day.registers[name])) }
        }
        return files.sorted { $0.key > $1.key }.map { MeterSources.File(MeterSamples(merging: $1), isSummed: true) }
    }

    /// Adds samples of the meter itself.
    mutating func merge(_ other: MeterSamples) {
        let merged = MeterSamples(merging: [samples, other])
        if !merged.drawn.samples.isEmpty { registers[Self.imported] = merged.drawn }
        if !merged.exported.samples.isEmpty { registers[Self.exported] = merged.exported }
        if !merged.power.samples.isEmpty { power = merged.power }
    }
}
