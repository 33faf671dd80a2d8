import ArgumentParser
import Gateway
import Settings

/// The city and its airspace.
enum CityFeature: FleetFeature {
    static let fleetCommands: [any ParsableCommand.Type] = [FleetCityCommand.self]

    static func extend(_ addition: inout GatewayExtension, in context: FleetGateway) throws(ConfigurationError) {
        addition.computedKeys = FleetComputedKeys(client: context.gateway.client, fleet: context.fleet)
    }
}
