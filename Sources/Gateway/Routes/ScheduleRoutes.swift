import HTTPTypes
import JSON
import QueueCore
import StormoClient
import Wire

/// Lists and cancels delayed records, and manages cron schedules.
struct ScheduleRoutes {
    let services: GatewayServices

    var routes: [Route] {
        [
            Route(
                .get, "/topics/{topic}/scheduled", .client, .listScheduled(limits),
                touches: .path(.read, .topic, "topic"), listRecords),
            Route(
                .delete, "/topics/{topic}/scheduled/{id...}", .client, .cancelScheduled,
                touches: .path(.write, .topic, "topic"), cancel),
            Route(.get, "/schedules", .client, .listSchedules(limits), touches: .filtered(.schedule), list),
            Route(
                .get, "/schedules/{name}", .client, .readSchedule, touches: .path(.read, .schedule, "name"), describe),
            Route(
                .put, "/schedules/{name}", .operator, .putSchedule,
                touches: .path(.write, .schedule, "name"), put),
            Route(
                .delete, "/schedules/{name}", .operator, .deleteSchedule, touches: .path(.write, .schedule, "name"),
                delete),
        ]
    }

    private var limits: GatewayLimits { services.configuration.limits }

    // MARK: Delayed records

    private func listRecords(_ call: Call) async throws -> Response {
        let topic = try TopicRoutes.name(call)
        let limit = try call.query.integer("limit", in: 1...limits.pageMax) ?? limits.pageDefault
        let after = try PageCursor.place(.scheduled, in: call.query) ?? []
        let memory = try await services.context.memory.reservePage(for: call)
        defer { memory.release() }
        let page = try await services.client.scheduledRecords(topic, after: after, limit: limit)
        let isDeleted = try await services.client.topic(topic) == nil
        if isDeleted, after.isEmpty, page.records.isEmpty, page.resumeAfter == nil { throw TopicRoutes.unknown(topic) }
        var times = RecordDocument.Timestamps()
        return Response.object {
            $0.objects("items", page.records) {
                $1.idAndTime(of: $0)
                RecordDocument.writeMembers(of: $0.record, &times, to: &$1)
            }
            $0.member("next_cursor", page.resumeAfter.map { PageCursor.text(.scheduled, $0) })
            if isDeleted { $0.member("topic_deleted", true) }
        }
    }

    private func cancel(_ call: Call) async throws -> Response {
        let (topic, id) = (try TopicRoutes.name(call), call.parameter("id"))
        if let fault = DelayedRecord.fault(ofID: id) { throw Problem.invalidParameter("id", fault) }
        try services.context.refuseWrite(toTopic: topic)
        guard try await services.client.cancelScheduled(topic, id: id) else {
            throw Problem.notFound(
                "record", "no record '\(id)' waits for topic '\(topic)': it was appended or cancelled, or never existed"
            )
        }
        return Response(status: .noContent)
    }

    // MARK: Schedules

    private func list(_ call: Call) async throws -> Response {
        let limit = try call.query.integer("limit", in: 1...limits.pageMax) ?? limits.pageDefault
        let after = String(decoding: try PageCursor.place(.schedules, in: call.query) ?? [], as: UTF8.self)
        let memory = try await services.context.memory.reservePage(for: call)
        defer { memory.release() }
        let count = min(limit, WireLimits.scanBytesMax / ScheduleLimits.scheduleRecordBytesMax)
        let found = try await services.client.schedules(after: after, limit: count + 1) {
            call.identity.may(.read, .schedule, $0)
        }
        let last = found.count > count ? found[count - 1] : nil
        return Response.object {
            $0.objects("items", found.prefix(count)) { $1.members(of: $0) }
            $0.member("next_cursor", last.map { PageCursor.text(.schedules, Array($0.name.utf8)) })
        }
    }

    private func describe(_ call: Call) async throws -> Response {
        let name = try Self.name(call)
        guard let info = try await services.client.schedule(name) else {
            throw Problem.notFound("schedule", "schedule '\(name)' does not exist")
        }
        return Response.object { $0.members(of: info) }
    }

    private func put(_ call: Call) async throws -> Response {
        let (name, schedule) = (try Self.name(call), try Self.schedule(call))
        // A schedule publishes on behalf of its creator, and a replay of a dead letter reaches the topic that its header names.
        for case let topic? in [schedule.topic, DeadLetter(schedule.record)?.topic] {
            try call.identity.require(.publish, .topic, topic)
            try services.context.refuseWrite(toTopic: topic)
        }
        try await call.forbidWritesIfResumed(afterChangeOf: TimerKey.schedule(name).key, services.client)
        let (info, isNew) = try await services.client.putSchedule(name, schedule)
        return .object(status: isNew ? .created : .ok, headers: isNew ? [.location: "/schedules/\(name)"] : [:]) {
            $0.members(of: info)
        }
    }

    private func delete(_ call: Call) async throws -> Response {
        try await services.client.deleteSchedule(try Self.name(call))
        return Response(status: .noContent)
    }

    private static func name(_ call: Call) throws(Problem) -> String {
        let name = call.parameter("name")
        if TopicInfo.isName(name) { return name }
        throw .invalidParameter("name", QueueRoutes.expectedName(bytesMax: WireLimits.nameBytesMax, found: name))
    }

    private static func schedule(_ call: Call) throws(Problem) -> CronSchedule {
        let body = try call.fields()
        var schedule = CronSchedule(topic: body["topic"].text, cron: body["cron"].text, record: Record(value: ""))
        if let zone = body.given("time_zone") { schedule.timeZone = zone.text }
        if let missed = body.given("missed") { schedule.missed = missed.word(CronSchedule.Missed.self) }
        var fields = try FieldReader(call)
        if var own = fields.fields("record") {
            schedule.record = RecordDocument.record(&own, of: call.body, 0)
            fields.addErrors(of: own)
        }
        try fields.check()
        if let (field, detail) = schedule.fault { throw .invalidBody([FieldError(field: field, detail: detail)]) }
        return schedule
    }
}

extension PageCursor.List {
    fileprivate static let scheduled = PageCursor.List("scheduled")
    fileprivate static let schedules = PageCursor.List("schedules")
}

extension JSONWriter {
    fileprivate mutating func members(of info: CronScheduleInfo) {
        member("name", info.name)
        member("topic", info.schedule.topic)
        member("cron", info.schedule.cron)
        member("time_zone", info.schedule.timeZone)
        member("missed", info.schedule.missed.rawValue)
        name("record")
        object { RecordDocument.writeContent(of: info.schedule.record, to: &$0) }
        name("next")
        array { for ms in info.nextMs { $0.string(Timestamp.rfc3339(milliseconds: ms)) } }
    }
}
