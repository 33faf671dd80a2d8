import ApplicationKit
import Gateway
import JSON
import StormoClient
import Wire

/// `energy:p1:index` and the like: the times of a floor's newest readings, newest last. And `energy:p1:latest` of floors
/// whose newest readings are stored together.
struct EnergyComputedKeys: ComputedKeys {
    let energy: EnergyStore
    let migration: BatchMigration

    func contains(_ key: Key) -> Bool {
        if OriginalEnergy.storedPrefix(of: key) != nil { return true }
        guard key.bytes.starts(with: "energy:p".utf8) else { return false }
        return Self.floor(of: key, ending: ":index") != nil || Self.floor(of: key, ending: ":latest") != nil
            || migration.isPending && Self.moment(of: key) != nil
    }

    /// A reading is always stored: one that is still in a batch moves to its key first.
    func isStored(_ key: Key) async throws -> Bool {
        if OriginalEnergy.storedPrefix(of: key) != nil { return true }
        if let (floor, ms) = Self.moment(of: key) {
            try await migration.migrate(floor: floor, atMs: ms)
            return true
        }
        guard let floor = Self.floor(of: key, ending: ":latest") else { return false }
        return try await energy.latestFromPage(floor: floor) == nil
    }

    func substitute(for key: Key) async throws -> [UInt8]? {
        guard let prefix = OriginalEnergy.storedPrefix(of: key), try await energy.documents.value(at: key) == nil else {
            return nil
        }
        var pages = KeyPages(energy.cluster, prefix: prefix)
        while let items = try await pages.next(limit: 1) {
            if let value = items.first.flatMap({ VersionedValue($0.cell) })?.value {
                return JSONCheck.isValid(value) ? value : nil
            }
        }
        return nil
    }

    func value(of key: Key) async throws -> [UInt8] {
        if let floor = Self.floor(of: key, ending: ":latest"), let newest = try await energy.latest(floor: floor) {
            return newest.encoded()
        }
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
        guard let time = key.description.split(separator: ":", maxSplits: 2).last,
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
