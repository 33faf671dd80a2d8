import Wire

/// Gives a new group that starts at the end of a topic its position in every partition.
///
/// Partition 0 gets its position last, so that position marks a group that has started. From then on a partition without a
/// position was added later, whether or not a member ran at the time, and all of its records are new to the group.
struct GroupStart: Sendable {
    let client: StormoClient
    let group: String
    let topic: TopicInfo

    /// Sets the missing positions, unless the group has started. Members may do this at the same time: the first position
    /// that is written stays. Returns the partitions that must not be read yet, with the reason.
    func setPositionsAtEnd() async -> [UInt32: ClientError] {
        let all = 0..<UInt32(topic.partitions.count)
        do throws(ClientError) {
            if try await register(of: 0)?.register.offset != nil { return [:] }
        } catch { return Dictionary(uniqueKeysWithValues: all.map { ($0, error) }) }
        var failures: [UInt32: ClientError] = [:]
        for first in stride(from: 1, to: all.count, by: ClientLimits.lagQuestionsMax) {
            await withTaskGroup(of: (UInt32, ClientError?).self) { tasks in
                for partition in all.dropFirst(first).prefix(ClientLimits.lagQuestionsMax) {
                    tasks.addTask {
                        let failure = await setPosition(of: partition)
                        return (partition, failure)
                    }
                }
                for await (partition, failure) in tasks { failures[partition] = failure }
            }
        }
        if let failure = failures.values.first { failures[0] = failure } else { failures[0] = await setPosition(of: 0) }
        return failures
    }

    /// Returns nil once the partition has a position, whoever wrote it.
    private func setPosition(of partition: UInt32) async -> ClientError? {
        do throws(ClientError) {
            for _ in 0..<ClientLimits.seekAttemptsMax {
                let found = try await register(of: partition)
                guard found?.register.offset == nil else { return nil }
                var content =
                    found?.register ?? GroupRegister(owner: "", token: 0, leaseEndMs: 0, offset: nil, topic: topic.name)
                content.offset = try await client.router.find(
                    topic.name, partition: partition, .latest, incarnation: topic.id
                ).offset
                let condition: Condition = found.map { .version($0.version) } ?? .absent
                if try await client.compareAndSet(key(of: partition), content.encoded, if: condition).applied {
                    return nil
                }
            }
            return .overloaded("other members keep changing its register")
        } catch { return error }
    }

    private func register(of partition: UInt32) async throws(ClientError) -> (register: GroupRegister, version: Ballot)?
    {
        try await PartitionLease.register(
            of: PartitionID(topic: topic.id, index: partition), group: group, topic: topic.name, client: client)
    }

    private func key(of partition: UInt32) -> Key {
        GroupRegister.key(group: group, partition: PartitionID(topic: topic.id, index: partition))
    }
}
