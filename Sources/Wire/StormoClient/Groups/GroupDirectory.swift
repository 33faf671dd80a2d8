import Logging
import Wire
import WireTransport

/// Changes the registers of consumer groups from outside: what members do themselves is
/// `PartitionLease`.
struct GroupDirectory: Sendable {
    let client: StormoClient

    /// See `StormoClient.seek`.
    func seek(
        _ name: String, _ topic: String, partition: UInt32?, to place: OffsetQuery
    ) async throws(ClientError) -> [RecordPosition] {
        try Self.check(name)
        guard let info = try await client.topic(topic) else {
            throw .refused(.unknownTopic, "topic '\(topic)' does not exist")
        }
        if let partition, partition >= UInt32(info.partitions.count) {
            throw .refused(
                .partitionOutOfRange,
                "topic '\(topic)' has \(info.partitions.count) partitions, not partition \(partition)")
        }
        var positions: [RecordPosition] = []
        for index in partition.map({ [$0] }) ?? Array(0..<UInt32(info.partitions.count)) {
            let found = try await client.router.find(topic, partition: index, place, incarnation: info.id)
            positions.append(RecordPosition(partition: index, offset: found.offset))
        }
        // All places are known before the first is set.
        for position in positions {
            try await set(name, topic, PartitionID(topic: info.id, index: position.partition), position.offset)
        }
        return positions
    }

    /// Sets a group's position under a new token and takes the partition from its holder.
    private func set(
        _ name: String, _ topic: String, _ partition: PartitionID, _ offset: Offset
    ) async throws(ClientError) {
        let key = GroupRegister.key(group: name, partition: partition)
        /// What was written without an answer.
        var doubted: (register: GroupRegister, error: ClientError)?
        for _ in 0..<ClientLimits.seekAttemptsMax {
            let found = try await client.get(key)
            let previous = found.flatMap { try? GroupRegister($0.value) }
            if let doubted {
                if previous == doubted.register { return }
                // Somebody has taken the partition since: perhaps from the place that was set, perhaps from another.
                if previous?.token ?? 0 > doubted.register.token { throw doubted.error }
            }
            let register = GroupRegister(
                owner: "", token: (previous?.token ?? 0) + 1, leaseEndMs: 0, offset: offset, topic: topic)
            let condition: Condition = found.map { .version($0.version) } ?? .absent
            do throws(ClientError) {
                if try await client.compareAndSet(key, register.encoded, if: condition).applied { return }
            } catch {
                guard error.isOutcomeUnknown else { throw error }
                doubted = (register, error)
            }
        }
        if let doubted { throw doubted.error }
        throw contended("the position of group '\(name)' in partition \(partition.index)")
    }

    /// See `StormoClient.deleteGroup`.
    func delete(_ name: String, isForced: Bool) async throws(ClientError) -> GroupDeletion {
        try Self.check(name)
        var deleted: Set<Key> = []
        for _ in 0..<ClientLimits.seekAttemptsMax {
            let registers = try await GroupListing(client: client).positions(of: name)
            guard !registers.isEmpty else { return .deleted(partitions: deleted.count) }
            let nowMs = client.router.nowMs
            let members = Set(registers.filter { $0.register.isHeld(atMs: nowMs) }.map(\.register.owner))
            guard isForced || members.isEmpty else { return .inUse(members: members.sorted()) }
            // Partition 0 last: without its position a member that is left would start the group again halfway through.
            for found in registers.reversed() {
                let answer = try await client.delete(found.key, if: isForced ? .none : .version(found.version))
                if answer.applied { deleted.insert(found.key) }
            }
            // Forced, a member that is left may start again at once: that is a group of its own.
            if isForced || deleted.count == registers.count { return .deleted(partitions: deleted.count) }
        }
        throw contended("the positions of group '\(name)'")
    }

    private func contended(_ what: String) -> ClientError {
        client.router.engine.counters.count(.overloaded)
        return .overloaded("others keep changing \(what)")
    }

    /// Deletes the registers of previous lives of a topic. Nobody waits for it: what is left is not shown, and goes when the
    /// topic is deleted again.
    func forgetPreviousIncarnations(of topic: String) async {
        do throws(ClientError) {
            let registers = try await GroupListing(client: client).positions(of: nil).filter {
                $0.register.topic == topic
            }
            guard !registers.isEmpty else { return }
            let present = try await client.router.topicDirectory.askedNow(topic)?.id
            for found in registers where found.partition.topic != present { try await client.delete(found.key) }
        } catch {
            client.router.engine.logger.info("positions of groups in the deleted topic '\(topic)' are left: \(error)")
        }
    }

    static func check(_ name: String) throws(ClientError) {
        guard (1...WireLimits.nameBytesMax).contains(name.utf8.count) else {
            throw .refused(
                .invalid, "a group has a name of 1 to \(WireLimits.nameBytesMax) bytes, found \(name.utf8.count)")
        }
    }
}
