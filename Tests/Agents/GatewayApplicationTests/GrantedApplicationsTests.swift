import ApplicationKit
import DroneDispatch
import EnergyGuard
import EnergyGuardRules
import JSON
import Settings
import StormoClient
import TestKit
import Testing
import Wire
import WireTransport

@testable import Gateway
@testable import GatewayTestKit

/// The grants for drones and floors.
struct GrantedApplicationsTests {
    private func with(_ application: any Application.Type, _ body: (RealGateway) async throws -> Void) async throws {
        let settings = try ResolvedSettings(
            application.gatewaySettings, catalogue: application.settings, flags: [:], environment: [:])
        try await RealGateway.with(
            { $0.limits.accountsMs = 20 }, extensions: { [try application.gatewayExtension($0, settings)] }, body)
    }

    @Test func aVehicleReportsAndSeesOnlyItself() async throws {
        try await with(DroneDispatchApplication.self) { gateway in
            guard case .array(let points)? = try await gateway.call("GET /zones").body?["charge_points"],
                case .number(let lat)? = points.first?["position"]?["lat"],
                case .number(let lon)? = points.first?["position"]?["lon"]
            else { return #expect(Bool(false), "the city has no charge point") }
            let place = #""position":{"lat":\#(lat.text),"lon":\#(lon.text)},"battery":90"#
            let (join, report) = (#"{"type":"light",\#(place)}"#, "{\(place)}")
            let d7 = try await gateway.account("d7", "write:drone:d7")
            let stream = try await d7.follow("/fleet/stream")
            for id in ["d6", "d70"] { #expect(try await gateway.call("PUT /drones/\(id)", join).status == "201") }
            let requests: [(head: String, body: String?, status: String)] = [
                ("PUT /drones/d7", join, "201"), ("PUT /drones/d70", join, "403"),
                ("POST /drones/d7/telemetry", report, "202"), ("POST /drones/d70/telemetry", report, "403"),
                ("GET /drones/d7/mission", nil, "204"), ("GET /drones/d6/missions", nil, "403"),
                ("PATCH /drones/d7", #"{"grounded":false}"#, "403"), ("DELETE /drones/d7", nil, "403"),
                ("GET /deliveries", nil, "403"), ("GET /kv/drones_index", nil, "403"),
            ]
            for request in requests {
                #expect(try await d7.call(request.head, request.body).status == request.status, "\(request)")
            }
            #expect(try await d7.list("/drones?limit=1", "id").values == [.string("d7")])
            let events = await stream.receive(until: #""id":"d7""#)
            #expect(events.contains(#""id":"d7""#) && !events.contains(#""d70""#) && !events.contains(#""d6""#))
        }
    }

    @Test func aMeterReportsAndSeesOnlyItsFloor() async throws {
        try await with(EnergyGuardApplication.self) { gateway in
            let now = Timestamp.rfc3339(milliseconds: SystemClock.wallMs)
            func reading(_ floor: String) -> String {
                #"{"piano":\#(floor),"sensore1_kwh":1,"sensore2_kw":1,"sensore3_corrente":4,"sensore3_tensione":230,"timestamp":"\#(now)"}"#
            }
            let meter = try await gateway.account("meter", "write:floor:3")
            let requests: [(head: String, body: String?, status: String)] = [
                ("POST /readings", reading("3"), "202"), ("POST /readings", reading("30"), "403"),
                ("POST /readings", reading("3e1"), "403"), ("POST /readings", reading(#""4""#), "422"),
                ("POST /readings?invalid=skip", "[\(reading("3")),\(reading("4"))]", "403"),
                ("GET /floors/3/readings", nil, "200"), ("GET /floors/4/readings", nil, "403"),
                ("DELETE /floors/3", nil, "403"), ("GET /notifications/unread_count", nil, "403"),
            ]
            for request in requests {
                #expect(try await meter.call(request.head, request.body).status == request.status, "\(request)")
            }
            for floor in [2, 3, 4] { try await gateway.client.put(EnergyKeys.floor(floor), Array("{}".utf8)) }
            let three = try JSONValue(parsing: Array("3".utf8))
            for query in ["limit=1", "floors=2,3"] {
                #expect(try await meter.list("/floors?\(query)", "piano").values == [three])
            }
        }
    }

    @Test func aMeterHearsOnlyTheAlertsOfItsFloor() async throws {
        try await with(EnergyGuardApplication.self) { gateway in
            let meter = try await gateway.account("meter", "read:floor:3")
            let stream = try await meter.follow("/anomalies/stream")
            let energy = EnergyStore(client: gateway.client, settings: EnergyAgentSettings(), logger: quiet)
            var ids: [String] = []
            for floor in [4, 3] {
                let now = Timestamp.rfc3339(milliseconds: SystemClock.wallMs)
                let text =
                    #"{"piano":\#(floor),"type":"kw_over","metric":"kw","value":99,"severity":"warning","timestamp":"\#(now)"}"#
                let alert = try AlertDocument.parse(
                    try JSONValue(parsing: Array(text.utf8)), nowMs: EnergyTime.nowMs(), limits: .init())
                _ = try await energy.raise(alert)
                ids.append(alert.id)
            }
            let events = await stream.receive(until: ids[1])
            #expect(events.contains(ids[1]) && !events.contains(ids[0]), "\(events)")
            let listed = try await meter.call("GET /notifications").text
            #expect(listed.contains(ids[1]) && !listed.contains(ids[0]), "\(listed)")
            #expect(try await meter.call("GET /notifications/\(ids[0])").status == "404")
            #expect(try await meter.call("GET /notifications/\(ids[1])").status == "200")
        }
    }
}
