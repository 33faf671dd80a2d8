import ApplicationKit

/// The metrics `stormo_dispatcher_NAME_total`.
package enum DispatcherCounter: String, MetricCounter {
    case assigned
    case reassigned
    case rolledBack = "rolled_back"
    case advanced
    case failed
    case repaired
    case statusOrders = "status_orders"
    case refused
    case clusterErrors = "cluster_errors"
    case recordsDropped = "records_dropped"
    case takeovers

    package var help: String {
        switch self {
        case .assigned: "Deliveries assigned to a drone."
        case .reassigned: "Deliveries moved to another drone before their pickup."
        case .rolledBack: "Always 0, because an assignment is one transaction."
        case .advanced: "Updates of a delivery from its drone's progress."
        case .failed: "Deliveries marked as failed."
        case .repaired: "Inconsistencies repaired between a drone and a delivery."
        case .statusOrders: "Orders to change a drone's status, such as to charge or to retire."
        case .refused: "Actions dropped because a document had changed since the decision."
        case .clusterErrors: "Requests to the cluster that failed."
        case .recordsDropped: "Unreadable records that were skipped."
        case .takeovers: "Times that this dispatcher became the leader."
        }
    }
}

/// The metrics `stormo_drone_sim_NAME_total`.
package enum SimulatorCounter: String, MetricCounter {
    case registered
    case ticks
    case ticksLate = "ticks_late"
    case moved
    case raced
    case withoutParcel = "without_parcel"
    case gaveUp = "gave_up"
    case emptied
    case published
    case clusterErrors = "cluster_errors"
    case recordsDropped = "records_dropped"

    package var help: String {
        switch self {
        case .registered: "Drones that this simulator registered."
        case .ticks: "Ticks of the simulation."
        case .ticksLate: "Parts of a tick that took longer than their share of it."
        case .moved: "Moves of drones that were stored."
        case .raced: "Moves recomputed because another process had changed the drone."
        case .withoutParcel: "Pickups put off because the delivery did not name the drone."
        case .gaveUp: "Moves abandoned after repeated conflicts or errors."
        case .emptied: "Drones that landed with an empty battery."
        case .published: "Drone events published."
        case .clusterErrors: "Requests to the cluster that failed."
        case .recordsDropped: "Unreadable records that were skipped."
        }
    }
}

/// The metrics `stormo_order_gen_NAME_total`.
package enum OrderCounter: String, MetricCounter {
    case placed
    case refused
    case clusterErrors = "cluster_errors"

    package var help: String {
        switch self {
        case .placed: "Orders placed."
        case .refused: "Orders that were rejected."
        case .clusterErrors: "Requests to the cluster that failed."
        }
    }
}

extension Dispatcher {
    /// Its counters and gauges.
    var statistics: [AgentStatistics.Statistic] {
        counters.statistics(prefix: "dispatcher") + [
            ("dispatcher_leading", isLeading ? 1 : 0, "1 while this dispatcher is the leader, 0 while it stands by."),
            ("dispatcher_open_deliveries", openDeliveries, "Unsettled deliveries that this dispatcher knows."),
        ]
    }
}

extension DroneSimulator {
    /// Its counters and gauges.
    var statistics: [AgentStatistics.Statistic] {
        counters.statistics(prefix: "drone_sim") + [
            ("drone_sim_drones", dronesFlown, "Drones that this simulator flies."),
            ("drone_sim_events_waiting", eventsWaiting, "Drone events that wait to be published."),
            (
                "drone_sim_positions_dropped_total", Int(clamping: positionsDropped),
                "Position updates dropped because the queue of events was full."
            ),
        ]
    }
}
