import ApplicationKit
import StormoClient
import Wire

/// The fleet's data that release 0.1.0 misreads or drops.
extension StoredFormat {
    static let airspace = fleet("closures and published airspace")
    static let orderTerms = fleet("orders with a reference, a priority or a time window")

    /// Release 0.2.0 ignores these too.
    static let corrections = fleet("corrections and returns of orders", since: .transactions)
    static let wind = fleet("a wind", since: .transactions)

    /// Release 0.3.0 drops these when it rewrites a drone.
    static let verticalRates = fleet("a vehicle's rates of climb and descent", since: .fourthRelease)

    /// Release 0.4.0 ignores it, may find every charge point closed, and then keeps its previous city.
    static let groundElevation = fleet("an airspace with the elevation of its ground", since: .fifthRelease)

    private static func fleet(_ name: String, since feature: ProtocolFeatures = .secondRelease) -> StoredFormat {
        StoredFormat(
            name, feature: feature, roles: [.gateway], agents: ["dispatcher", "drone-sim", "order-gen"])
    }
}

extension FleetStore {
    /// Throws while a process of the fleet is too old for the format.
    func require(_ format: StoredFormat) async throws(FleetStoreError) {
        do { try await cluster.require(format) } catch { throw .cluster(error) }
    }
}
