import NodeCore
import Wire

/// Nodes that stand on several sites.
extension VirtualCluster {
    /// Puts a node so far from all others.
    package func setRoundTrips(of index: Int, toMs milliseconds: UInt64) { roundTripsMs[index] = milliseconds }

    func roundTripMs(_ a: Int, _ b: Int) -> UInt64 { max(roundTripsMs[a] ?? 0, roundTripsMs[b] ?? 0) }

    /// Stands in for the shell's requests for its peers' clocks.
    func measureLinks(of index: Int) {
        for (other, peer) in virtualNodes.enumerated() where other != index && peer.isUp && !cuts.contains(index, other)
        {
            input(
                index, .roundTrip(to: peer.identity.id, ms: roundTripMs(index, other) + 2 * weather.delayMs.lowerBound))
        }
    }
}
