import Gateway
import JSON
import StormoClient
import Wire

/// `energy:p1:index` and the like: the times of a floor's newest readings, newest last, at most 500. And `energy:p1:latest` of floors
/// whose newest readings are stored together, and the keys of readings that were imported in batches.
struct EnergyComputedKeys: ComputedKeys {
    let energy: EnergyStore

    func contains(_ key: Key) -> Bool { Self.floor(of: key, ending: ":index") != nil }

    func mayReplace(_ key: Key) -> Bool { Self.floor(of: key, ending: ":latest") != nil || Self.moment(of: key) != nil }

    func allowsTransactions(on key: Key) -> Bool { Self.moment(of: key) != nil }

    func replacement(of key: Key) async throws -> [UInt8]? {
        if let (floor, ms) = Self.moment(of: key) {
            return try await energy.batchedReading(floor: floor, timestampMs: ms)?.encoded()
        }
        guard let floor = Self.floor(of: key, ending: ":latest") else { return nil }
        return try await energy.latestFromPage(floor: floor)?.encoded()
    }

    func value(of key: Key) async throws -> [UInt8] {
        guard let floor = Self.floor(of: key, ending: ":index") else {
            throw Problem.notFound("key", "there is no key \(key)")
        }
        let times = try await energy.index(floor: floor)
        if times.isEmpty { throw Problem.notFound("key", "floor \(floor) has no readings") }
        var writer = JSONWriter(capacity: times.count * 32)
        writer.array { for time in times { $0.string(time) } }
        return writer.bytes
    }

    /// The floor and the time in the key of a reading.
    private static func moment(of key: Key) -> (floor: Int, ms: Int64)? {
        guard key.bytes.starts(with: "energy:p".utf8),
            let time = key.description.split(separator: ":", maxSplits: 2).last,
            let ms = EnergyTime.milliseconds(time), let floor = floor(of: key, ending: ":" + EnergyTime.text(ms))
        else { return nil }
        return (floor, ms)
    }

    private static func floor(of key: Key, ending suffix: String) -> Int? {
        let name = key.description
        guard name.hasPrefix("energy:p"), name.hasSuffix(suffix) else { return nil }
        let floor = name.dropFirst("energy:p".count).dropLast(suffix.count)
        // "01" would be another name of floor 1, which nothing else knows.
        guard let number = Int(floor), String(number) == floor else { return nil }
        return number
    }
}
