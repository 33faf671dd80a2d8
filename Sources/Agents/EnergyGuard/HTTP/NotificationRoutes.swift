import ApplicationKit
import EnergyGuardRules
import Gateway
import HTTPTypes
import JSON
import StormoClient

/// Stored alerts of the table *Energy*.
struct NotificationRoutes {
    let gateway: GatewayContext
    let energy: EnergyStore

    var routes: [Route] {
        let limits = gateway.configuration.limits
        return [
            Route(
                .get, "/notifications", .client, .listNotifications(energy.settings.rules, limits),
                touches: .filtered(.floor), list),
            Route(
                .get, "/notifications/unread_count", .client, .countUnread, touches: .all(.read, .floor), unreadCount),
            Route(.get, "/notifications/{id}", .client, .readNotification, touches: .filtered(.floor), notification),
            Route(.post, "/notifications/mark_read", .client, .markRead(limits), touches: .closed, markRead),
            Route(.post, "/notifications/{id}/acknowledge", .operator, .acknowledge, touches: .closed, acknowledge),
        ]
    }

    private func list(_ call: Call) async throws -> Response {
        let limits = gateway.configuration.limits
        let limit = try call.query.integer("limit", in: 1...limits.pageMax) ?? limits.pageDefault
        var wanted = NotificationFilter()
        wanted.sinceMs = try call.query.moment("since_ts")
        wanted.unread = try call.query.flag("unread")
        wanted.piano = try call.query.integer("piano", in: energy.settings.rules.reading.floors)
        wanted.floors = call.identity.readableFloors
        wanted.type = try call.query.word("type", AlertType.self)?.rawValue
        wanted.excludedType = try call.query.word("exclude_type", AlertType.self)?.rawValue
        wanted.state = try call.query.word("state", AlertDocument.State.self)
        let alerts = try await energy.notifications(limit: limit, wanted)
        let items = try alerts.map { try OriginalEnergy.shown($0) }
        return Response.object {
            $0.member("count", items.count)
            $0.member("total", items.count)
            $0.name("items")
            $0.array { for item in items { $0.raw(item) } }
            energy.documents.unreadable.write(to: &$0, prefix: EnergyKeys.alertsPrefix) { id in
                AlertID(id).map { call.identity.may(.read, .floor, String($0.piano)) } ?? false
            }
        }
    }

    private func notification(_ call: Call) async throws -> Response {
        let id = call.parameter("id")
        guard let alert = try await energy.notification(id: id), call.identity.may(.read, .floor, String(alert.piano))
        else {
            throw Problem.notFound("notification", "there is no notification \(id)")
        }
        return .json(try OriginalEnergy.shown(alert))
    }

    private func unreadCount(_ call: Call) async throws -> Response {
        let unread = try await energy.unreadCount()
        return Response.object { $0.member("unread", unread) }
    }

    private func markRead(_ call: Call) async throws -> Response {
        let updated = try await energy.markRead(ids: call.fields()["ids"].elements.map(\.text))
        let unread = try? await energy.unreadCount()
        return Response.object {
            $0.member("updated", updated)
            if let unread { $0.member("unread", unread) }
        }
    }

    private func acknowledge(_ call: Call) async throws -> Response {
        let id = call.parameter("id")
        guard let alert = try await energy.acknowledge(id: id, by: call.identity.name) else {
            throw Problem.notFound("notification", "there is no notification \(id)")
        }
        return .json(try OriginalEnergy.shown(alert))
    }
}
