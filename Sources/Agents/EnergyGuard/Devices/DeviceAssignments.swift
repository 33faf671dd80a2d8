/// Which device reports for which floor.
struct DeviceAssignments: Equatable, Sendable, Codable {
    /// Why a device cannot be assigned.
    enum Refusal: Error, Equatable {
        /// Another device reports for the floor. Two registers in turn would look like one that jumps.
        case floorTaken(by: String)
        case full
        case tooManyMappings
    }

    /// The most assigned devices. Their ids fit one value of 1 MiB.
    static let countMax = 2_000

    /// The floor of each device id. The name is stored.
    private(set) var floors: [String: Int] = [:]

    /// The most devices with a mapping.
    static let mappingsMax = 400
    /// The mappings by device id. The name is stored.
    private(set) var mappings: [String: FieldMapping]?

    /// Replaces a device's mapping. An empty one removes it.
    mutating func setMapping(_ mapping: FieldMapping, of device: String) throws(Refusal) {
        var all = mappings ?? [:]
        all[device] = mapping.paths.isEmpty ? nil : mapping
        guard all.count <= Self.mappingsMax else { throw .tooManyMappings }
        mappings = all.isEmpty ? nil : all
    }

    /// Assigns a device, or with nil ends its assignment.
    mutating func assign(_ device: String, to floor: Int?) throws(Refusal) {
        if let other = floors.first(where: { $0.value == floor && $0.key != device }) {
            throw .floorTaken(by: other.key)
        }
        guard floor == nil || floors[device] != nil || floors.count < Self.countMax else { throw .full }
        floors[device] = floor
    }
}
