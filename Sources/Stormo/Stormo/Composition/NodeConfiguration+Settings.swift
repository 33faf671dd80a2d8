import CommandKit
import Membership
import NodeCore
import NodeShell
import NodeStorage
import Settings
import Telemetry
import Wire
import WireTransport

extension NodeConfiguration {
    /// A node as the settings say.
    /// - Parameter isThrowaway: see ``InternalVariables/throwaway``. It counts only for a node on loopback that is its only seed.
    init(_ settings: ResolvedSettings, credentials: Credentials, isThrowaway: Bool = false) throws(ConfigurationError) {
        let instance = try NodeInstance(settings)
        let listen = try instance.address(settings.value(NodeSettings.listen))
        let advertise = try settings.optional(NodeSettings.advertise).map(instance.address)
        try ListeningRule(settings, credentials).check(listen, needsSecret: true)
        if advertise == nil, listen.isWildcard || listen.port == 0 {
            throw .refused(
                "other nodes cannot connect to \(listen): give the address that reaches this node with --advertise HOST:PORT"
            )
        }
        let seeds = try settings.value(CommonSettings.seeds)
        let expected = try settings.value(NodeSettings.bootstrapExpect)
        // Two halves of the seeds that do not see each other must not both found a cluster. A node that is none of them only
        // joins; should one of them be its address by another name, it waits for more than half all the same.
        let isSeed = seeds.contains(advertise ?? listen)
        guard !isSeed || (expected * 2 > seeds.count && expected <= seeds.count) else {
            throw .refused(
                "node.bootstrap-expect is \(expected) with \(seeds.count) seeds: expected more than half of the seeds, "
                    + "\(seeds.count / 2 + 1) to \(seeds.count)")
        }
        self.init(
            name: try instance.name(onHost: settings.value(NodeSettings.name)),
            clusterName: try settings.value(CommonSettings.cluster),
            credentials: credentials, listen: listen.description, seeds: seeds.map(\.description),
            dataDirectory: instance.directory(try settings.value(NodeSettings.data)))
        self.advertise = advertise?.description
        zone = try settings.value(NodeSettings.zone)
        if try settings.value(NodeSettings.restored) { origin = .restored }
        if try settings.value(NodeSettings.acceptRollback) { origin = .rollbackAccepted }

        core.bootstrapExpect = isSeed ? expected : max(expected, seeds.count / 2 + 1)
        let isAlone = isThrowaway && listen.isLoopback && seeds == [listen]
        if !isAlone, core.bootstrapExpect == 1 || core.bootstrapExpect < seeds.count {
            // Members redial a lost peer every 500 ms. Across a network, an attempt whose packets were dropped adds a second.
            core.ring.bootstrapSearchMs = listen.isLoopback ? 1_000 : 2_500
        }
        divideMemory(try settings.memoryBudget(NodeSettings.memory))
        core.replicationFactor = try settings.replicationFactor()
        core.virtualNodes = UInt16(clamping: try settings.value(NodeSettings.virtualNodes))
        core.operationTimeoutMs = try settings.value(NodeSettings.operationTimeout)
        core.clockDriftMaxMs = try settings.value(NodeSettings.clockDriftMax)
        core.clockLeapWaitMs = try settings.value(NodeSettings.clockLeapWait)
        core.operationAgeMaxMs = try settings.value(NodeSettings.operationAgeMax)
        core.partitions.inSyncTimeoutMs = try settings.value(NodeSettings.inSyncTimeout)
        core.coordinator.roundTimeoutMs = try settings.value(NodeSettings.roundTimeout)
        core.coordinator.readHedgeMs = try settings.value(NodeSettings.readHedge)
        core.operationsMax = try settings.value(NodeSettings.operationsMax)
        core.watches.watchesMax = try settings.value(NodeSettings.watchesMax)
        core.backlogBytesMax = try settings.given(NodeSettings.backlogBytes) ?? core.backlogBytesMax
        core.repair.hintBytesMax = try settings.value(NodeSettings.hintBytesMax)
        core.repair.hintAgeMaxMs = try settings.value(NodeSettings.hintAgeMax)
        core.repair.hintsPerSecond = UInt64(try settings.value(NodeSettings.hintsPerSecond))
        core.repair.repairIntervalMs = try settings.value(NodeSettings.repairInterval)
        core.repair.repairBytesPerSecond = try settings.value(NodeSettings.repairBytes)
        core.repair.repairSliceMs = try settings.value(NodeSettings.repairSlice)
        core.scrub.intervalMs = try settings.value(NodeSettings.scrubInterval)
        core.scrub.bytesPerSecond = try settings.value(NodeSettings.scrubBytes)
        core.replica.copyBytesPerSecond = try settings.value(NodeSettings.copyBytes)
        core.replica.copyKeysPerSecond = try settings.value(NodeSettings.copyKeys)
        core.partitions.catchUpBytesPerSecond = try settings.value(NodeSettings.catchUpBytes)
        core.topics.partitionMovesMax = try settings.value(NodeSettings.partitionMovesMax)
        core.topics.balanceIntervalMs = try settings.value(NodeSettings.balanceInterval)
        core.partitions.topicReviewMs = try settings.value(NodeSettings.topicReview)
        core.partitions.compactionBytesPerSecond = try settings.value(NodeSettings.compactionBytes)
        core.partitions.compactionBytesMin = UInt64(try settings.value(NodeSettings.compactionBytesMin))
        core.partitions.compactionDirtyPercent = try settings.value(NodeSettings.compactionDirty)
        core.partitions.compactionKeyBytesMax =
            try settings.given(NodeSettings.compactionMemory) ?? core.partitions.compactionKeyBytesMax
        core.partitions.deletionMarkerAgeMs = try settings.value(NodeSettings.deletionMarkerAge)
        core.partitions.producerAgeMaxMs = try settings.value(NodeSettings.producerAgeMax)
        core.graceMs = try settings.value(NodeSettings.grace)
        try Self.checkTimes(core)

        refusedTimeoutMs = try settings.value(NodeSettings.refusedTimeout)
        drainTimeoutMs = try settings.value(NodeSettings.drain)
        clientsLeaveMs = try settings.value(NodeSettings.clientsLeave)
        try Self.checkStop(self, shutdownMs: try settings.value(CommonSettings.shutdownGrace))

        observation.version = ProgramVersion.text
        observation.settings = settings.described.map { ($0.name, $0.value) }
        observation.slowRequestMs = try settings.value(NodeSettings.slowRequest)
        observation.tapPercent = try settings.value(NodeSettings.tapCPU)
        observation.tracesPerSecond = try settings.value(NodeSettings.tracesPerSecond)
        observation.spansMax = try settings.value(NodeSettings.tracesMax)

        membership.probeIntervalMs = try settings.value(NodeSettings.probeInterval)
        membership.probeTimeoutMs = try settings.value(NodeSettings.probeTimeout)
        membership.indirectProbes = try settings.value(NodeSettings.probesIndirect)
        membership.suspicionMultiplier = UInt64(try settings.value(NodeSettings.suspicion))
        try Self.require(
            "node.probe-timeout", membership.probeTimeoutMs, atMost: membership.probeIntervalMs, "node.probe-interval")

        let budget = try DescriptorBudget.node(
            limit: DescriptorLimit.current, wanted: try settings.optional(NodeSettings.connectionsMax))
        connectionsMax = budget.connections
        connectionsKeptForNodes = min(budget.connectionsKeptForNodes, connectionsMax / 2)
        handshakesMax = budget.handshakes
        storage.openLogFilesMax = min(storage.openLogFilesMax, budget.logFiles)

        storage.cacheBytesMax = try settings.given(NodeSettings.cacheBytes) ?? storage.cacheBytesMax
        storage.cacheItemsMax = try settings.value(NodeSettings.cacheItems)
        storage.journalSegmentBytes = try settings.value(NodeSettings.journalSegmentBytes)
        storage.journalFirstSegmentBytes = min(storage.journalFirstSegmentBytes, storage.journalSegmentBytes)
        storage.memtableBytesMax = try settings.given(NodeSettings.memtableBytes) ?? storage.memtableBytesMax
    }

    /// Times that are fine by themselves and contradict each other.
    private static func checkTimes(_ core: CoreLimits) throws(ConfigurationError) {
        let age = core.operationAgeMaxMs
        let drift = core.clockDriftMaxMs
        try require(
            "node.round-timeout", core.coordinator.roundTimeoutMs, atMost: core.operationTimeoutMs,
            "node.operation-timeout")
        try require(
            "node.read-hedge", core.coordinator.readHedgeMs, atMost: core.coordinator.roundTimeoutMs,
            "node.round-timeout")
        guard age > drift else {
            throw .refused(
                "node.operation-age-max (\(text(age))) is not longer than node.clock-drift-max (\(text(drift))): "
                    + "clocks that may differ would make fresh messages too old; make it longer")
        }
        guard core.graceMs > age + drift else {
            throw .refused(
                "node.grace (\(text(core.graceMs))) is not longer than node.operation-age-max and node.clock-drift-max "
                    + "together (\(text(age + drift))): a message under way could bring back what was deleted; make it longer"
            )
        }
        let keptMs = core.graceMs - age - drift
        guard core.repair.hintAgeMaxMs <= keptMs else {
            throw .refused(
                "node.hint-age-max (\(text(core.repair.hintAgeMaxMs))) is longer than what node.grace leaves beside "
                    + "node.operation-age-max and node.clock-drift-max (\(text(keptMs))): a hint would outlive the deletion "
                    + "that it has to be compared with; make it shorter, or the grace longer")
        }
    }

    /// What a stop may take, and when the process is ended whatever it does.
    private static func checkStop(_ node: NodeConfiguration, shutdownMs: UInt64) throws(ConfigurationError) {
        guard node.drainTimeoutMs < shutdownMs else {
            throw .refused(
                "node.drain (\(text(node.drainTimeoutMs))) is not shorter than shutdown-grace (\(text(shutdownMs))): the node "
                    + "would be ended before it has closed its files; make it shorter")
        }
        try require("node.clients-leave", node.clientsLeaveMs, atMost: node.drainTimeoutMs, "node.drain")
    }

    private static func require(
        _ name: String, _ ms: UInt64, atMost mostMs: UInt64, _ other: String
    ) throws(ConfigurationError) {
        guard ms > mostMs else { return }
        throw .refused("\(name) (\(text(ms))) is longer than \(other) (\(text(mostMs))): make it shorter")
    }

    private static func text(_ ms: UInt64) -> String { Quantity.durationText(ms) }
}
