import QueueCore
import Wire

extension StormoClient {
    /// Creates or replaces a schedule for an existing topic. A program can call it at every start: no time fires twice or is lost.
    @discardableResult
    public func putSchedule(_ name: String, _ schedule: CronSchedule) async throws(ClientError)
        -> (info: CronScheduleInfo, isNew: Bool)
    {
        let key = try Self.key(ofSchedule: name)
        try Publisher.check(schedule.record)
        let fresh: StoredSchedule
        do throws(ScheduleFault) { fresh = try schedule.stored(fromMs: timeOfDayMs) } catch {
            throw .refused(.invalid, "\(error.field): \(error.detail)")
        }
        guard try await router.topicDirectory.askedNow(Self.checked(name: schedule.topic, of: "topic")) != nil else {
            throw .refused(.unknownTopic, "topic '\(schedule.topic)' does not exist")
        }
        var (stored, isNew) = (fresh, false)
        func plan() async throws(ClientError) -> Transact? {
            let found = try await get(key)
            (stored, isNew) = (fresh, found == nil)
            if let found {
                let present = try Self.decode(found.value)
                if !present.mayRewind(toMs: fresh.doneMs) {
                    stored.succeed(present)
                    if stored.hasDefinition(of: present) { return nil }
                }
            } else {
                try await ScheduleRoom(client: self).reserve()
            }
            return Transact(
                checks: [.init(key: key, kind: isNew ? .absent : .version, version: found?.version ?? .zero)],
                writes: [.init(key: key, kind: .put, value: try Self.coding(stored.encoded))])
        }
        do throws(ClientError) { _ = try await changeTimers(plan) } catch {
            // Copies of a program that start together contend to store the same definition.
            guard case .refused(.contended, _) = error, try await plan() == nil else { throw error }
        }
        return (CronScheduleInfo(name: name, stored), isNew)
    }

    /// Nil if there is no such schedule.
    public func schedule(_ name: String) async throws(ClientError) -> CronScheduleInfo? {
        guard let found = try await get(Self.key(ofSchedule: name)) else { return nil }
        return CronScheduleInfo(name: name, try Self.decode(found.value))
    }

    /// The first schedules in order of their names that follow `after` and whose names pass `isIncluded`.
    public func schedules(after: String = "", limit: Int = .max, where isIncluded: (String) -> Bool = { _ in true })
        async throws(ClientError) -> [CronScheduleInfo]
    {
        var found: [CronScheduleInfo] = []
        var position: [UInt8]? = after.isEmpty ? [] : try Self.key(ofSchedule: after).bytes
        var count = min(limit, 100)
        while let from = position, found.count < limit {
            let page = try await scan(prefix: TimerKey.schedulePrefix, after: from, limit: count)
            for item in page.items where found.count < limit {
                guard case .schedule(let name)? = TimerKey(item.key), isIncluded(name) else { continue }
                found.append(CronScheduleInfo(name: name, try Self.decode(item.cell.value(atMs: 0) ?? [])))
            }
            (position, count) = (page.resumeAfter, min(2 * count, WireLimits.scanItemsMax))
        }
        return found
    }

    /// Deletes a schedule, and returns whether it existed. The records that it has published stay.
    @discardableResult
    public func deleteSchedule(_ name: String) async throws(ClientError) -> Bool {
        let key = try Self.key(ofSchedule: name)
        return try await changeTimers { () async throws(ClientError) in
            try await get(key).map { _ in Transact(writes: [.init(key: key, kind: .delete)]) }
        }
    }

    private static func key(ofSchedule name: String) throws(ClientError) -> Key {
        TimerKey.schedule(try checked(name: name, of: "schedule")).key
    }

    private static func decode(_ value: [UInt8]) throws(ClientError) -> StoredSchedule {
        try coding { () throws(WireError) in try StoredSchedule(value) }
    }
}
