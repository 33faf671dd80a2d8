import ApplicationKit
import DroneDispatchRules
import Wire

/// How far recorded orders have been played back. It is kept in the cluster, so that a generator that starts again goes on there and
/// places no order twice.
struct ReplayProgress: Codable, Equatable, StoredDocument {
    /// A digest of the orders.
    let recording: String
    /// Names this playback: each of its orders is placed once.
    let playback: String
    /// How much of it is over, ms.
    var elapsedMs: Int64 = 0

    /// A playback that begins.
    init(of orders: [RecordedOrder]) {
        recording = Self.digest(orders)
        playback = Hex.fixed(UInt64.random(in: .min ... .max))
    }

    private static func digest(_ orders: [RecordedOrder]) -> String {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(orders.count * 48)
        for order in orders {
            let (from, to) = (order.demand.origin, order.demand.destination)
            let numbers = [from.latitude, from.longitude, to.latitude, to.longitude, order.demand.weightKg]
            for word in [UInt64(bitPattern: order.timeMs)] + numbers.map(\.bitPattern) {
                withUnsafeBytes(of: word.littleEndian) { bytes.append(contentsOf: $0) }
            }
        }
        return Hex.fixed(XXH64.hash(bytes))
    }
}
