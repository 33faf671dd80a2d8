import EnergyGuardRules

/// The newest value of each quantity that a device has reported, and the reading that they add up to.
struct DeviceValues: Equatable, Sendable, Codable {
    private struct Entry: Equatable, Sendable, Codable {
        var quantity: MeterMessage.Quantity
        var part: Int
        var number: Double
        /// The time of the reading that took the value, ms since 1970; nil until that reading is made, and 0 if the age is unknown.
        var at: Int64?
    }

    /// How long power, current and voltage count in later readings, ms. Some devices send only what has changed.
    private static let measurementLifeMs: Int64 = 300_000
    /// The same for registers. It is short because a repeated register would claim that nothing was used meanwhile.
    private static let registerLifeMs: Int64 = 10_000
    /// Below this voltage a phase is dead or not connected.
    private static let liveVolt = 10.0

    private var entries: [Entry] = []
    private var phases = 0
    private var registers = 0

    /// Whether a third phase has reported.
    var hasThirdPhase: Bool { entries.contains { $0.part == 3 } }

    /// Whether a message would replace a value that is not in a reading yet.
    func wouldOverwrite(_ message: MeterMessage) -> Bool {
        message.values.contains { value in
            entry(value.quantity, value.part).map { $0.at == nil && $0.number != value.number } ?? false
        }
    }

    /// Stores the values of a message for the next reading. Those of unknown age only complete the sums of registers.
    mutating func add(_ message: MeterMessage, isOfUnknownAge: Bool = false) {
        (phases, registers) = (max(phases, message.phaseCount), max(registers, message.registerCount))
        for value in message.values {
            let known = entry(value.quantity, value.part)
            if isOfUnknownAge, let known, known.at == nil || known.number == value.number { continue }
            // Plugs show 0 V while they are switched off, and so does a phase that was never connected.
            if value.quantity == .voltage, value.number < Self.liveVolt, value.part == 0 || known == nil { continue }
            entries.removeAll { $0.quantity == value.quantity && $0.part == value.part }
            entries.append(
                Entry(quantity: value.quantity, part: value.part, number: value.number, at: isOfUnknownAge ? 0 : nil))
        }
    }

    /// Makes the reading of a moment, ms since 1970, from the values added since the last one and those that are still recent.
    /// Returns nil if no value was added.
    mutating func makeReading(atMs: Int64) -> Reading? {
        guard entries.contains(where: { $0.at == nil }) else { return nil }
        for index in entries.indices where entries[index].at == nil { entries[index].at = atMs }
        return reading(atMs: atMs) { entry in
            let lifeMs = entry.quantity.isRegister ? Self.registerLifeMs : Self.measurementLifeMs
            return entry.at.map { (atMs - lifeMs...atMs).contains($0) } ?? false
        }
    }

    /// The newest values whatever their age, for display.
    func lastKnown(atMs: Int64) -> Reading { reading(atMs: atMs) { _ in true } }

    private func entry(_ quantity: MeterMessage.Quantity, _ part: Int) -> Entry? {
        entries.first { $0.quantity == quantity && $0.part == part }
    }

    private func reading(atMs: Int64, isRecent: (Entry) -> Bool) -> Reading {
        func recent(_ quantity: MeterMessage.Quantity, _ part: Int) -> Double? {
            entry(quantity, part).flatMap { isRecent($0) ? $0.number : nil }
        }
        func power(_ part: Int) -> Double? {
            let (drawn, returned) = (recent(.power, part), recent(.returnedPower, part))
            // A meter imports or exports, so one direction at 0 says nothing about the other.
            guard let drawn else { return returned.flatMap { $0 > 0 ? -$0 : nil } }
            return Self.rounded(drawn - (returned ?? 0))
        }
        func register(_ quantity: MeterMessage.Quantity) -> Double? {
            if let total = recent(quantity, 0) { return Self.rounded(total) }
            // The register of a tariff that is not in force may stay unreported for days.
            let terms = entries.filter { $0.quantity == quantity && $0.part > 0 }
            guard terms.count >= registers, terms.contains(where: isRecent) else { return nil }
            return Self.rounded(terms.reduce(0) { $0 + $1.number })
        }
        let net = recent(.gross, 0).map { Self.rounded(max(0, $0 - (entry(.exported, 0)?.number ?? 0))) }
        let each = (0..<min(phases, Reading.phasesMax)).map {
            Reading.Phase(kw: power($0 + 1), amp: recent(.current, $0 + 1), volt: recent(.voltage, $0 + 1))
        }
        // A device's total current is the sum of its phases, which no conductor carries.
        let amp = each.contains { $0.amp != nil } ? nil : recent(.current, 0)
        var reading = Reading(
            piano: 0, kwh: register(.imported) ?? net, exportedKwh: register(.exported), kw: power(0), amp: amp,
            volt: recent(.voltage, 0), phases: each, timestampMs: atMs)
        while reading.phases.last == Reading.Phase() { reading.phases.removeLast() }
        if reading.phases.count == 1 { reading.phases = [] }
        return reading
    }

    /// Removes the noise that sums and changes of unit add.
    private static func rounded(_ number: Double) -> Double { (number * 1e7).rounded() / 1e7 }
}
