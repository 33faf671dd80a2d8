import EnergyGuardRules

/// A file that has been read and understood.
struct ImportFile: Sendable {
    /// The longest name that is stored.
    static let nameLengthMax = 255

    let name: String
    let parts: [ImportPart]
    /// Whether its registers were integrated from instantaneous power.
    var isFromPower = false
    /// See ``MeterFileSummary/isEstimated``.
    var isEstimated = false
    /// See ``ImportRevision/overrides``.
    var overrides = false
    /// See ``MeterReadings/derivesPower``.
    var derivesPower = false
    /// See ``MeterReadings/missing``.
    var missing: [Int: MissingTimes] = [:]
    /// Starts a pass over the readings. The function that it returns yields batches, floor by floor and in the order of time, and
    /// then nil.
    let readings: @Sendable () -> () throws -> [Reading]?
}

extension ImportFile {
    init(_ file: MeterFile, name: String, overrides: Bool = false) {
        let floors = file.summary.floors.filter { $0.readings > 0 }
        let parts = floors.map {
            ImportPart(
                floor: $0.floor, span: $0.fromMs...$0.toMs, readings: $0.readings, kwh: $0.kwh.thousandths,
                exportedKwh: $0.exportedKwh.map(\.thousandths), isSummed: $0.isSummed)
        }
        self.init(
            name: String(String.UnicodeScalarView(name.unicodeScalars.prefix(Self.nameLengthMax))), parts: parts,
            isFromPower: floors.contains(where: \.isFromPower), isEstimated: file.summary.isEstimated,
            overrides: overrides,
            derivesPower: file.readings().derivesPower, missing: file.summary.missing
        ) {
            var readings = file.readings()
            return { try readings.next() }
        }
    }
}
