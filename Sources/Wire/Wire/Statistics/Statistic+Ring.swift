extension Statistic {
    package static let ringEpoch = Statistic("ring_epoch", "Number of the ring in force.")
    package static let graceMs = Statistic("grace_ms", "How long the node remembers deleted keys (`node.grace`).")
    package static let operationTimeoutMs = Statistic(
        "operation_timeout_ms", "How long an operation may take (`node.operation-timeout`).")
    package static let clockDriftMaxMs = Statistic(
        "clock_drift_max_ms", "How far the times of two nodes may differ (`node.clock-drift-max`).")
    package static let refusesGatewayVersion = Statistic(
        "refuses_gateway_version", "1 while a gateway of another protocol version tries to connect.")
    package static let ringJoint = Statistic("ring_joint", "1 while the ring changes.")
    package static let transferRangesTotal = Statistic(
        "transfer_ranges_total", "Ranges that the node copies for a change of the ring.")
    package static let transferRangesDone = Statistic("transfer_ranges_done", "Of these, ranges that are copied.")
    package static let transferLeftMs = Statistic("transfer_left_ms", "Estimated time until all are copied.")

    static let ofRing = [
        ringEpoch, ringJoint, transferRangesTotal, transferRangesDone, transferLeftMs, graceMs, operationTimeoutMs,
        clockDriftMaxMs, refusesGatewayVersion,
    ]
}
