import Gateway
import JSON
import StormoClient
import Wire

/// `energy:p1:index` and the like: the times of a floor's newest readings, newest last, at most 500. And `energy:p1:latest` of floors
/// whose newest readings are stored together.
struct EnergyComputedKeys: ComputedKeys {
    let energy: EnergyStore

    func contains(_ key: Key) -> Bool { Self.floor(of: key, ending: ":index") != nil }

    func mayReplace(_ key: Key) -> Bool { Self.floor(of: key, ending: ":latest") != nil }

    func replacement(of key: Key) async throws -> [UInt8]? {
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

    private static func floor(of key: Key, ending suffix: String) -> Int? {
        let name = key.description
        guard name.hasPrefix("energy:p"), name.hasSuffix(suffix) else { return nil }
        let floor = name.dropFirst("energy:p".count).dropLast(suffix.count)
        // "01" would be another name of floor 1, which nothing else knows.
        guard let number = Int(floor), String(number) == floor else { return nil }
        return number
    }
}
