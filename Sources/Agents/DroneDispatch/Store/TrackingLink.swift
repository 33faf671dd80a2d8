import ApplicationKit
import DroneDispatchRules
import JSON
import Wire
import WireTransport

/// The link with which a recipient follows one delivery without an account. Its token is the delivery's id and 128 random bits.
enum TrackingLink {
    static let pathPrefix = "/track/"
    private static let secretCharacters = 32

    /// The bits come from the system's secure generator, unlike those of the id.
    static func makePath(deliveryID: String) -> String {
        pathPrefix + deliveryID + Hex.fixed(.random(in: .min ... .max)) + Hex.fixed(.random(in: .min ... .max))
    }

    /// The id that a token begins with; nil for a text of another form.
    static func deliveryID(of token: String) -> String? {
        let id = String(token.dropLast(secretCharacters))
        return DeliveryID.timeMs(of: id) == nil ? nil : id
    }

    /// What the link shows. It omits the drone's id and the `reason`, which may be a vehicle's own text.
    static func document(of delivery: Delivery, drone: Drone?) -> [UInt8] {
        func text(_ ms: Int64?) -> String? { ms.map { Moment($0).text } }
        var writer = JSONWriter(capacity: 512)
        writer.object {
            $0.member("status", delivery.status.rawValue)
            $0.member("reference", delivery.terms.reference)
            $0.member("origin", delivery.origin)
            $0.member("destination", delivery.destination)
            $0.member("timestamp", text(delivery.timestampMs))
            $0.member("earliest", text(delivery.terms.earliestMs))
            $0.member("latest", text(delivery.terms.latestMs))
            $0.member("late", delivery.isLate)
            $0.member("assigned_at", text(delivery.assignedAtMs))
            $0.member("picked_up_at", text(delivery.pickedUpAtMs))
            $0.member("delivered_at", text(delivery.deliveredAtMs))
            $0.member("eta", text(delivery.etaMs))
            // Before the pick-up and after the drop-off, the position would give away other customers' addresses.
            if let drone, drone.mission?.deliveryID == delivery.id, drone.mission?.stage == .toDestination {
                $0.member("position", drone.position)
            }
        }
        return writer.bytes
    }
}

extension FleetStore {
    /// The document of a tracking link; nil if no delivery has this token.
    package func tracking(token: String) async throws(FleetStoreError) -> [UInt8]? {
        // A damaged document is treated as missing, because its error is not for strangers.
        do throws(FleetStoreError) {
            guard let id = TrackingLink.deliveryID(of: token), let delivery = try await delivery(id)?.value,
                ConstantTime.areEqual(delivery.trackingPath ?? "", TrackingLink.pathPrefix + token)
            else { return nil }
            guard delivery.status == .inFlight, let droneID = delivery.droneID else {
                return TrackingLink.document(of: delivery, drone: nil)
            }
            return TrackingLink.document(of: delivery, drone: try? await drone(droneID)?.value)
        } catch {
            if case .damaged = error { return nil }
            throw error
        }
    }
}
