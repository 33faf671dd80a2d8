import EnergyGuardRules

/// What the detector keeps of one floor, under `energy:p{n}:detector`.
///
/// The document is the floor's write-ahead log. Observations and samples are stored here first, by one compare-and-set
/// with the state that produced them, and then copied to their destinations. Every copy is idempotent, so a detector that loads
/// the document may repeat it.
struct DetectorDocument: Equatable, Sendable, Codable {
    /// Absent in the documents of release 0.1.0, which ignores the members that it does not know.
    private var version: Int? = 2
    /// The partition of the readings topic that has the floor's readings.
    var partition: UInt32
    /// The floor's readings before this offset are in the document.
    var offset: UInt64
    /// When the last of them was received, in milliseconds since 1970. A recreated topic repeats offsets, but not times.
    var receivedMs: Int64?
    var state: FloorState
    /// Changes of alerts that a release up to 0.2.0 may not have reported. The detector reports them when it loads the floor.
    var alerts: [AlertDocument]?
    /// Observations that the baseline may not have learned, oldest first.
    var waiting: ObservationList?
    /// The same for observations from before the floor's first reading.
    var past: ObservationList?
    /// Register samples that the floor's ``SampleDay`` documents may lack.
    var samples: RegisterSamples?
    /// The same of exported energy, and of the power of a meter without a register.
    private var exported: RegisterSamples?
    private var power: PowerSamples?
    /// The cumulative energy that release 0.1.0 had not divided into quarters when it stopped. It never changes.
    var released: RegisterSamples?

    init(partition: UInt32, offset: UInt64, state: FloorState) {
        (self.partition, self.offset, self.state) = (partition, offset, state)
    }

    /// The samples of all kinds.
    var meterSamples: MeterSamples {
        get { MeterSamples(drawn: samples, exported: exported, power: power) }
        set {
            samples = newValue.drawn
            exported = newValue.exported.samples.isEmpty ? nil : newValue.exported
            power = newValue.power.samples.isEmpty ? nil : newValue.power
        }
    }

    /// The document in the current version. The release's last reading becomes the first sample, so that no energy falls between.
    var migrated: DetectorDocument {
        guard version == nil else { return self }
        var document = self
        document.version = 2
        document.receivedMs = state.clock.receivedMs
        document.samples = state.register.map { RegisterSamples([.init(atMs: $0.lastMs, kwh: $0.lastKwh)]) }
        document.released = waiting.map { waiting in
            let believed = waiting.observations.filter { $0.dkwh != nil || $0.timestampMs == state.firstMs }
            return RegisterSamples(believed.map { .init(atMs: $0.timestampMs, kwh: $0.usedKwh) })
        }
        return document
    }
}

/// The offset of a partition from which a new detector must read again, under `energy:detector:{partition}`. It exists once a
/// detector has committed readings before storing their floors.
struct DetectorCheckpoint: Equatable, Sendable, Codable {
    var offset: UInt64
}
