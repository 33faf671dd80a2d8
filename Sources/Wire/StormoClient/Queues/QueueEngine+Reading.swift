import QueueCore
import Wire
import WireTransport

/// Keeps the cached states and records current. All waiters share these reads.
extension QueueEngine {
    private var laneBytesMax: Int { QueueLimits.cacheBytesMax / lanes.count }

    func startReads(in lane: QueueLane, for demand: Demand, nowMs: UInt64) {
        guard !lane.isReading, nowMs >= lane.readsResumeMs else { return }
        let isStale = !lane.isLoaded || lane.failure != nil || lane.isDrained && demand.ticket > lane.refreshedTicket
        if demand.isHungry, isStale {
            lane.isReading = true
            Task { await refresh(lane) }
        } else if let offset = lane.offsetToLoad(cacheBytesMax: laneBytesMax) {
            lane.isReading = true
            Task {
                await loadOrFail(lane, from: offset, waitMs: 0)
                // A primary that serves less than an earlier one has reported is not asked in a tight loop.
                if lane.records.firstMissing(from: offset) == offset {
                    lane.readsResumeMs = SystemClock.monotonicMs + lane.readBackoff.nextMs()
                }
                lane.isReading = false
                advance()
            }
        } else if demand.isPatient, lane.poll == nil, let offset = lane.exhaustion?.missing {
            lane.poll = Task {
                await loadOrFail(lane, from: offset, waitMs: QueueLimits.pollMs)
                lane.poll = nil
                advance()
            }
        }
    }

    /// Reads the register and then the log, so that everything written before the newest waiter arrived is seen.
    private func refresh(_ lane: QueueLane) async {
        let ticket = lastWaiterID
        do throws(ClientError) {
            let existed = lane.register.version != nil
            if let found = try await client.get(lane.key) {
                try observe(found, in: lane)
            } else if existed {
                return close(.unknownQueue(name))
            }
            lane.isLoaded = true
            // With new records at hand, only the ends of the log are needed.
            let next = max(lane.register.state.next, lane.records.firstOffset)
            try await load(lane, from: lane.records.records(from: next) == nil ? next : .max, waitMs: 0)
            lane.failure = nil
            lane.readBackoff.reset()
        } catch {
            await fail(lane, error)
            lane.drainedTicket = ticket
        }
        lane.refreshedTicket = ticket
        lane.exhaustion = nil
        lane.isReading = false
        advance()
    }

    private func loadOrFail(_ lane: QueueLane, from offset: Offset, waitMs: UInt32) async {
        do throws(ClientError) { try await load(lane, from: offset, waitMs: waitMs) } catch { await fail(lane, error) }
    }

    /// Fetches records into the cache. When retention has removed the offset, it learns the log's first offset instead.
    func load(_ lane: QueueLane, from offset: Offset, waitMs: UInt32) async throws(ClientError) {
        let fetched: FetchedRecords
        do throws(ClientError) {
            fetched = try await client.fetch(
                definition.topic, partition: lane.index, offset: offset,
                bytesMax: min(QueueLimits.fetchBytesMax, laneBytesMax / 16), waitMs: waitMs,
                incarnation: definition.topicID)
        } catch {
            guard case .refused(.offsetOutOfRange, _) = error, offset != .max else { throw error }
            return try await load(lane, from: .max, waitMs: 0)
        }
        lane.records.observe(firstOffset: fetched.firstOffset, highWatermark: fetched.highWatermark)
        lane.exhaustion = nil
        guard offset < fetched.nextOffset else { return }
        let items = fetched.records.map { QueueRecords.Item(offset: $0.position.offset, record: $0.record) }
        lane.records.insert(items, covering: offset..<fetched.nextOffset, bytesMax: laneBytesMax)
    }

    private func fail(_ lane: QueueLane, _ error: ClientError) async {
        switch error {
        case .closed: close(.cluster(error))
        case .refused(.unknownTopic, _): await verify()
        default: break
        }
        lane.fail(error, nowMs: SystemClock.monotonicMs)
    }

    @discardableResult
    private func observe(_ found: VersionedValue, in lane: QueueLane) throws(ClientError) -> Bool {
        do throws(WireError) {
            guard try lane.register.observe(found.value, version: found.version) else { return false }
        } catch { throw QueueDirectory.unreadable(name, error) }
        lane.exhaustion = nil
        lane.records.dropSettled(in: lane.register.state)
        return true
    }

    /// Follows what other clients write, until the task is cancelled: their acks unblock keys, and their nacks make messages ready.
    func watchRegisters() async {
        do {
            for try await event in client.watch(prefix: QueueKey.prefix(of: name).bytes) {
                switch event.change {
                case .put(let key, let value):
                    guard case .state(_, definition.id, let partition) = QueueKey(key), Int(partition) < lanes.count
                    else { continue }
                    // An unreadable state fails the next round or refresh, which reports it.
                    if (try? observe(value, in: lanes[Int(partition)])) == true { advance() }
                case .delete, .reset: await verify()
                case .nothing: break
                }
            }
        } catch {
            if let error = error as? ClientError { close(.cluster(error)) }
        }
    }
}
