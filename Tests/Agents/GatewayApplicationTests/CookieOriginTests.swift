import ApplicationKit
import HTTPTypes
import Settings
import Testing

@testable import Gateway
@testable import GatewayTestKit

/// Which pages may change something with a visitor's session cookie.
struct CookieOriginTests {
    private static let password = "correct horse battery"
    private static let foreign = "Origin: http://localhost:1"

    /// Runs a gateway with all applications, and passes its port, its routes and an administrator's session.
    private func withSession(origins: [String], _ body: (Int, [Route], String) async throws -> Void) async throws {
        let ada = try GatewayUser.administrator("ada", password: Self.password)
        var routes: [Route] = []
        let configure = { (configuration: inout GatewayConfiguration) in
            configuration.users = [ada]
            configuration.corsOrigins = origins
        }
        let applications = { (context: GatewayContext) throws -> [GatewayExtension] in
            let extensions = try GrantMatrixTests.applications.map { application in
                let settings = try ResolvedSettings(
                    application.gatewaySettings, catalogue: application.settings, flags: [:], environment: [:])
                return try application.gatewayExtension(context, settings)
            }
            routes =
                GatewayServices(context, extensions: extensions, accounts: { Accounts() }, monotonicMs: { 0 }).routes
            return extensions
        }
        try await RealGateway.with(configure, extensions: applications) { gateway in
            let response = try await gateway.call("POST /login", #"{"username":"ada","password":"\#(Self.password)"}"#)
            let session = try #require(response.text.split(separator: "\"").first { $0.hasPrefix("eyJ") })
            try await body(gateway.port, routes, String(session))
        }
    }

    @Test(arguments: [[], ["*"]] as [[String]])
    func `every changing route refuses the cookie from another origin`(origins: [String]) async throws {
        try await withSession(origins: origins) { port, routes, session in
            let headers = ["Cookie: stormo_session=\(session)", Self.foreign, "Sec-Fetch-Site: same-site"]
            let changes = routes.filter { $0.method != .get }.map { "\($0.method) \(GrantMatrixTests.path(of: $0))" }
            #expect(Set(changes).isSuperset(of: ["POST /queues/7/purge", "POST /logout", "POST /readings"]))
            for change in changes {
                let response = try await HTTPExchange(port, change, headers: headers)
                #expect(response.status == "403" && response.code == "origin_not_allowed", "\(change)")
            }
            #expect(try await HTTPExchange(port, "GET /users", headers: headers).status == "200")
        }
    }

    @Test func `own pages, named origins and programs are served`() async throws {
        try await withSession(origins: ["https://shop.example"]) { port, _, session in
            let cookie = "Cookie: theme=dark; stormo_session=\(session)"
            let cases: [(headers: [String], status: String)] = [
                ([cookie], "204"),
                ([cookie, "Origin: http://localhost:\(port)"], "204"),
                ([cookie, "Origin: https://localhost:\(port)"], "204"),
                ([cookie, "Origin: https://proxy.example", "Sec-Fetch-Site: same-origin"], "204"),
                ([cookie, "Origin: https://shop.example", "Sec-Fetch-Site: same-site"], "204"),
                ([cookie, Self.foreign, "Authorization: Bearer \(session)"], "204"),
                ([cookie, Self.foreign, "Authorization: Basic YTpi"], "401"),
                (["Cookie: theme=dark", Self.foreign], "401"),
                (["Cookie: theme=dark", cookie, Self.foreign], "403"),
                ([cookie, "Origin: null"], "403"),
                ([cookie, "Origin: https://shop.example:8443"], "403"),
            ]
            for (headers, status) in cases {
                let response = try await HTTPExchange(port, "DELETE /topics/absent", headers: headers)
                #expect(response.status == status, "\(headers): \(response.text)")
            }
        }
    }
}
