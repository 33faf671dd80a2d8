import ArgumentParser
import Gateway

/// What is usual on each floor, and how well unusual loads are found.
enum DetectionFeature: EnergyFeature {
    static let commands: [any ParsableCommand.Type] = [EnergyScoreCommand.self, EnergyCalendarCommand.self]

    static func extend(_ addition: inout GatewayExtension, _ context: EnergyGateway) {
        addition.routes += BaselineRoutes(energy: context.energy).routes + CalendarRoutes(energy: context.energy).routes
    }
}
