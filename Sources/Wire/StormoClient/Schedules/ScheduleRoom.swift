import QueueCore
import Wire

/// Enforces the limit on schedules without counting them each time. A register holds how many may be created before the next count.
/// It is only a hint: when it is missing, used up or unreadable, the schedules are counted, and only a count refuses one.
struct ScheduleRoom {
    /// The most creations that one count allows. It bounds the excess after a restore or an older client has added schedules.
    private static let allowanceMax = 1_000

    let client: StormoClient
    var schedulesMax = ScheduleLimits.schedulesMax

    /// Takes the room for one more schedule, or throws `refused(.invalid)`.
    func reserve() async throws(ClientError) {
        let key = SystemKeys.scheduleRoom.key()
        if let left = try? await client.increment(key, by: -1).value, left >= 0 { return }
        let count = try await client.scanFirst(schedulesMax, prefix: TimerKey.schedulePrefix, keysOnly: true).count
        guard count < schedulesMax else {
            throw .refused(.invalid, "the cluster has \(schedulesMax) schedules, which is the limit: delete one first")
        }
        _ = try? await client.put(key, Array(String(min(schedulesMax - count - 1, Self.allowanceMax)).utf8))
    }
}
