import EnergyGuardRules

/// A floor's samples of one day (UTC), stored under `energy:p{n}:samples:{yyyy-mm-dd}`.
struct SampleDay: Equatable, Sendable, Codable {
    /// The register of energy drawn from the grid. Further registers take further names, which every writer preserves.
    static let imported = "import"
    /// Precedes the time of the import in the name of a file's own register.
    static let filePrefix = "file:"
    /// Files that a day keeps, at up to 4 KB each.
    static let filesMax = 64
    /// The newest files are kept even if a newer one repeats them.
    private static let filesMin = 8
    private static let currentVersion = 1

    private var version = currentVersion
    /// ``FloorState/removedMs`` of the state that wrote it. Samples that a detector writes late do not survive a floor's removal.
    let generation: Int64?
    private(set) var registers: [String: RegisterSamples] = [:]

    init(generation: Int64?) { self.generation = generation }

    /// False for a day of a later release, which this one would misread, and damage by writing it.
    var isKnownVersion: Bool { version == Self.currentVersion }

    /// The names of files' registers, the newest import first.
    var files: [String] { registers.keys.filter { $0.hasPrefix(Self.filePrefix) }.sorted(by: >) }

    /// Adds samples, and drops old files that a newer one repeats. Returns false and changes nothing if too many files would remain.
    mutating func merge(_ samples: RegisterSamples, into register: String) -> Bool {
        var day = self
        day.registers[register, default: RegisterSamples()].merge(samples)
        var newer: [Set<Int64>] = []
        for name in day.files {
            let quarters = day.registers[name]?.quarters ?? []
            if newer.count >= Self.filesMin, newer.contains(where: quarters.isSubset) {
                day.registers[name] = nil
            } else {
                newer.append(quarters)
            }
        }
        guard newer.count <= Self.filesMax else { return false }
        self = day
        return true
    }
}
