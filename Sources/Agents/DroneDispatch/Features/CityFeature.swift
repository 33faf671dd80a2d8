import ApplicationKit
import ArgumentParser
import Gateway
import Settings

/// The city, its airspace and its closures.
enum CityFeature: FleetFeature {
    static let fleetCommands: [any ParsableCommand.Type] = [
        FleetCityCommand.self, FleetRouteCommand.self, ClosureCommands.Close.self, ClosureCommands.List.self,
        ClosureCommands.Extend.self, ClosureCommands.Reopen.self,
    ]

    static func extend(_ addition: inout GatewayExtension, in context: FleetGateway) throws(ConfigurationError) {
        let fleet = context.fleet
        addition.routes += CityRoutes(fleet: fleet).routes
        addition.computedKeys = FleetComputedKeys(client: context.gateway.client, fleet: fleet)
        // Streams of missions use `lastCity`, and cannot wait for a read.
        addition.background.append {
            await every(ms: UInt64(fleet.settings.cityRememberedMs / 2)) { await fleet.refreshCity() }
        }
    }
}
