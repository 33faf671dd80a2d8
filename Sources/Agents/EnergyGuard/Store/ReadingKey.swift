import EnergyGuardRules
import JSON
import Wire

/// The key of a record in the readings topic is its floor, so that one detector gets all of a floor's readings, in order.
enum ReadingKey {
    static func of(floor: Int) -> [UInt8] { Array(String(floor).utf8) }

    /// Gives a reading its floor's key, and moves another key into a header. Any other record stays as it is.
    @Sendable static func applied(to record: Record) -> Record {
        guard let value = try? JSONValue(input: record.value), let floor = ReadingInput(value).reading?.piano,
            !record.hasKey(ofFloor: floor), record.headers.count < WireLimits.recordHeadersMax
        else { return record }
        var keyed = record
        keyed.key = of(floor: floor)
        if let given = record.key { keyed.headers.append(.init(name: EnergyTopics.producerKeyHeader, value: given)) }
        return keyed
    }

    /// A copy of a reading under its floor's key. It has only what EnergyGuard reads, so no limit of size can refuse it.
    static func copy(of record: Record, _ reading: Reading, isMarked: Bool) -> Record {
        let kept = [EnergyTopics.historyHeader, EnergyTopics.archivedHeader, EnergyTopics.simulatedHeader]
            .filter { name in record.headers.contains { $0.name == name } }
        let names = kept + (isMarked ? [EnergyTopics.forwardedHeader] : [])
        return Record(
            key: of(floor: reading.piano), value: ReadingDocument(reading).encoded(),
            headers: names.map { .init(name: $0, value: []) }, timestampMs: record.timestampMs)
    }
}

extension Record {
    func hasKey(ofFloor floor: Int) -> Bool { key?.elementsEqual(String(floor).utf8) ?? false }
}
