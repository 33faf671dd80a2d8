import Wire

/// Keeps the node's keys and logs of one moment readable for a backup.
///
/// A pin begins with a pause, in which the rest of the core does not learn that later entries of the journal are durable, and so
/// acknowledges none of them. While several nodes pause, their pins are what a simultaneous crash could leave on their disks.
struct BackupPins {
    private struct Pin {
        let id: UInt64
        let channel: ChannelID
        let logs: PinnedLogs
        let beganMs: UInt64
        let spareBytesMin: Int
        /// The last entry in the pin; nil after the pause.
        var pausesAt: JournalSequence?
        var expiresMs: UInt64
        var hasKeys = true
    }

    private var pins: [Pin] = []
    /// The lowest `Pin.pausesAt`.
    private var pausesAt: JournalSequence?
    /// What the journal has reported last.
    private var durable = JournalSequence.start
    private var lastPauseMs: UInt64 = 0
    private var expiredCount: UInt64 = 0

    var isPausing: Bool { pausesAt != nil }

    /// Records the journal's progress, and returns the part of it that the core may act on.
    mutating func admit(durable sequence: JournalSequence) -> JournalSequence {
        durable = max(durable, sequence)
        return min(sequence, pausesAt ?? sequence)
    }

    // MARK: A pin's life

    /// Pins the present state and begins the pause.
    mutating func pin(
        _ id: UInt64, logs: PinnedLogs, _ rollback: borrowing RollbackDetector, _ channel: ChannelID,
        _ request: RequestID, _ context: inout NodeContext
    ) {
        let (limits, name) = (context.limits.pins, context.identity.name)
        guard let ring = context.ring, !context.isAwaitingMarks else {
            return context.refuse(channel, request, .notReady, "\(name) has just started")
        }
        guard !pins.contains(where: { $0.id == id }) else {
            return context.refuse(channel, request, .invalid, "\(name) has a pin with this id already")
        }
        guard pins.count < limits.countMax else {
            return context.refuseAsOverloaded(channel, request, "\(name) serves \(pins.count) backups already")
        }
        context.store.pinRegisters(id)
        let spare = context.store.spareBytes
        pins.append(
            Pin(
                id: id, channel: channel, logs: logs, beganMs: context.nowMs,
                spareBytesMin: min(spare / limits.spaceFactor, spare - limits.spaceBytesMin),
                pausesAt: context.store.latest, expiresMs: context.nowMs + limits.pauseMsMax))
        publishState(&context)
        let pinned = Pinned(
            ring: ring, timeMs: context.wallMs, hasKeys: context.isReplicaReady,
            checkedPeers: ring.allMembers.map(\.id).filter { rollback.hasChecked($0) })
        context.reply(channel, request, .pinned(pinned))
    }

    private mutating func keep(_ request: KeepPin, _ context: inout NodeContext) -> Message {
        guard let index = pins.firstIndex(where: { $0.id == request.id }) else { return context.noSuchPin }
        if pins[index].pausesAt.take() != nil { lastPauseMs = context.nowMs - pins[index].beganMs }
        pins[index].expiresMs = context.nowMs + context.limits.pins.leaseMs
        if !request.needsKeys {
            pins[index].hasKeys = false
            context.store.unpinRegisters(request.id)
        }
        publishState(&context)
        return .done
    }

    /// Drops the pins that have reached a bound.
    mutating func tick(_ context: inout NodeContext) {
        for pin in pins {
            guard let reason = exceededBound(of: pin, context) else { continue }
            if Mutation.pinOutlivesPause.isOn, pin.pausesAt != nil {
                _ = keep(KeepPin(id: pin.id, needsKeys: true), &context)
                continue
            }
            expiredCount += 1
            context.note(.warning, "\(context.identity.name) drops the state that it kept for a backup: \(reason)")
            drop(pin.id, &context)
        }
    }

    private func exceededBound(of pin: Pin, _ context: NodeContext) -> String? {
        if context.nowMs >= pin.expiresMs { return "the command has gone silent" }
        if context.nowMs >= pin.beganMs + context.limits.pins.ageMsMax { return "the backup takes too long" }
        return context.store.spareBytes < pin.spareBytesMin ? "its disk is filling up" : nil
    }

    /// Drops the pins of one connection, or of all.
    mutating func dropAll(of channel: ChannelID? = nil, _ context: inout NodeContext) {
        for pin in pins where pin.channel == channel ?? pin.channel { drop(pin.id, &context) }
    }

    private mutating func drop(_ id: UInt64, _ context: inout NodeContext) {
        pins.removeAll { $0.id == id }
        context.store.unpinRegisters(id)
        publishState(&context)
    }

    private mutating func publishState(_ context: inout NodeContext) {
        context.areLogsPinned = !pins.isEmpty
        pausesAt = Mutation.pinDoesNotPause.isOn ? nil : pins.compactMap(\.pausesAt).min()
        let admitted = admit(durable: durable)
        if admitted > context.gate.durable { context.post(.pauseEnded(admitted)) }
    }

    // MARK: Requests

    /// Responds to a request that names a pin.
    mutating func serve(_ message: Message, _ header: FrameHeader, on channel: ChannelID, _ context: inout NodeContext)
    {
        let step = ParkedStep.request(channel, peer: .none, header, message)
        var response: Message? = .done
        switch message {
        case .keepPin(let request): response = keep(request, &context)
        case .unpin(let request): drop(request.id, &context)
        case .scanPin(let request): response = scan(request, orPark: step, &context)
        case .fetchPin(let request): response = fetch(request, orPark: step, &context)
        default: preconditionFailure("a \(message.type) names no pin")
        }
        if let response { context.reply(channel, header.requestID, response) }
    }

    private func scan(_ request: ScanPin, orPark step: ParkedStep, _ context: inout NodeContext) -> Message? {
        guard pins.contains(where: { $0.id == request.id && $0.hasKeys }) else { return context.noSuchPin }
        var query = RegisterQuery(
            .keys(prefix: request.prefix, after: request.after, isDescending: false),
            limit: context.limits.pins.pageKeys, bytesMax: context.limits.memory.pageBytes)
        query.pin = request.id
        guard context.isLoaded(.registers(query), orPark: step) else { return nil }
        do throws(StoreError) { return .replicaPage(ReplicaPage(try context.store.registers(query))) } catch {
            context.counters[.storeErrors] += 1
            _ = context.noticeDamage(error)
            return context.pinLost("cannot read its keys: \(error)")
        }
    }

    private func fetch(_ request: FetchPin, orPark step: ParkedStep, _ context: inout NodeContext) -> Message? {
        guard let logs = pins.first(where: { $0.id == request.id })?.logs else { return context.noSuchPin }
        let (id, from, bytesMax) = (request.partition, request.offset, context.limits.partitions.fetchBytesMax)
        var log = logs.log(id, of: context.identity.id)
        guard from < log.end else { return .pinnedLog(log) }
        guard logs.isUnchanged(id, from: from) else {
            return context.pinLost("has deleted or replaced records since the backup began")
        }
        guard context.isLoaded(.batches(id, from: from, limit: log.end, bytesMax: bytesMax), orPark: step) else {
            return nil
        }
        do throws(StoreError) {
            log.batches = try context.store.batches(id, from: from, limit: log.end, bytesMax: bytesMax)
            return .pinnedLog(log)
        } catch {
            context.counters[.storeErrors] += 1
            if case .corruptBatches(let detail, let offsets) = error {
                context.post(.damagedBatches(id, offsets, detail))
            }
            return context.pinLost("cannot read its log: \(error)")
        }
    }

    var gauges: [NodeStatistics.Item] {
        [
            Statistic.backupPins.item(pins.count),
            Statistic.backupPinsExpired.item(expiredCount),
            Statistic.backupPauseMs.item(lastPauseMs),
        ]
    }
}

extension NodeContext {
    fileprivate func pinLost(_ predicate: String) -> Message {
        .error(ErrorMessage(code: .pinLost, detail: "\(identity.name) \(predicate)"))
    }

    fileprivate var noSuchPin: Message { pinLost("no longer keeps the state of this backup (see its log)") }
}
