import Gateway

/// The floors and the energy that they have used.
enum ConsumptionFeature: EnergyFeature {
    static func extend(_ addition: inout GatewayExtension, _ context: EnergyGateway) {
        addition.routes += FloorRoutes(gateway: context.gateway, energy: context.energy).routes
        addition.routes += ConsumptionRoutes(energy: context.energy).routes
    }
}
