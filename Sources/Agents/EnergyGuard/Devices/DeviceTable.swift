import EnergyGuardRules

/// A message as a broker delivers it.
struct BrokerMessage: Equatable, Sendable {
    var topic: String
    var payload: [UInt8]
    /// Whether the broker kept it from before the subscription.
    var isRetained = false
    /// When it arrived, ms since 1970.
    var receivedMs: Int64
}

/// The devices that an agent has heard, and what it must store before it acknowledges their messages.
struct DeviceTable: Sendable {
    /// What is to be stored. The readings go first: a state that is stored no longer holds them.
    struct Changes: Equatable, Sendable {
        var readings: [Reading] = []
        var states: [String: DeviceState] = [:]
        /// The unassigned devices that made room for newer ones.
        var evicted: [String] = []
        /// The number of readings that are dropped because their device has no floor.
        var unassigned = 0
        /// The number of readings that are dropped because a sum is out of range.
        var invalid = 0
    }

    /// The most unassigned devices that are kept.
    static let unassignedMax = 1_000

    private let zone: CivilZone
    private var states: [String: DeviceState]
    private var announced = AnnouncedSensors()
    private var changed: Set<String> = []
    private var completed: [(device: String, reading: Reading)] = []

    /// Goes on from stored states. `zone` is that of devices whose time has no offset.
    init(states: [String: DeviceState], zone: CivilZone) { (self.states, self.zone) = (states, zone) }

    /// Whether ``takeChanges(assignments:nowMs:)`` has anything to return.
    var hasChanges: Bool { !changed.isEmpty }

    /// Adds a message, and returns whether it is a meter's.
    mutating func add(_ message: BrokerMessage, mappings: [String: FieldMapping]? = nil) throws(PayloadError) -> Bool {
        var decoded = try MeterMessage.decode(topic: message.topic, payload: message.payload) { mappings?[$0] }
        if decoded.isEmpty { decoded = try announced.messages(in: message) }
        for part in decoded {
            let joined = states[part.device, default: DeviceState(part.format)]
                .add(part, receivedMs: message.receivedMs, isRetained: message.isRetained, zone: zone)
            record(joined, of: part.device)
        }
        return !decoded.isEmpty
    }

    /// Completes the open readings that no further message can join at `nowMs`.
    mutating func closeDueReadings(nowMs: Int64) {
        for device in states.filter({ $0.value.isDue(nowMs: nowMs) }).keys.sorted() {
            record(states[device]?.close() ?? [], of: device)
        }
    }

    /// Returns everything that has changed since the last call.
    mutating func takeChanges(assignments: DeviceAssignments, nowMs: Int64) -> Changes {
        var changes = Changes()
        for (device, var reading) in completed {
            guard let floor = assignments.floors[device] else {
                changes.unassigned += 1
                continue
            }
            reading.piano = floor
            if reading.problems(nowMs: nowMs, limits: ReadingLimits()).isEmpty {
                changes.readings.append(reading)
            } else {
                changes.invalid += 1
            }
        }
        if states.count > Self.unassignedMax {
            let unassigned = states.filter { assignments.floors[$0.key] == nil }.map { ($0.value.seen, $0.key) }
            changes.evicted = unassigned.sorted(by: >).dropFirst(Self.unassignedMax).map(\.1)
            for device in changes.evicted { states[device] = nil }
        }
        for device in changed { changes.states[device] = states[device] }
        (changed, completed) = ([], [])
        return changes
    }

    private mutating func record(_ joined: [DeviceState.Joined], of device: String) {
        changed.insert(device)
        completed += joined.map { (device, $0.reading) }
    }
}
