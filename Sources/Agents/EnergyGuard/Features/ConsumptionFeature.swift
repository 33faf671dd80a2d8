import ArgumentParser
import Gateway

/// The floors, their imported files, and the energy that they have used.
enum ConsumptionFeature: EnergyFeature {
    static let commands: [any ParsableCommand.Type] = [EnergyImportsCommand.self]

    static func extend(_ addition: inout GatewayExtension, _ context: EnergyGateway) {
        addition.routes += FloorRoutes(gateway: context.gateway, energy: context.energy).routes
        addition.routes += ConsumptionRoutes(energy: context.energy).routes
        addition.routes += ImportRoutes(gateway: context.gateway, energy: context.energy).routes
    }
}
