package import DroneDispatchRules

/// What is checked of an order, whichever way it comes: over HTTP, from a file, from a program.
package struct OrderEntrance: Sendable {
    private let city: City
    private let rules: FleetSettings

    /// The check for a city and its fleet.
    package init(city: City, rules: FleetSettings) {
        self.city = city
        self.rules = rules
    }

    /// Every field that is wrong; empty for an order that is taken.
    package func problems(of demand: DeliveryDemand) -> [FleetStoreError.InvalidField] {
        problems(origin: demand.origin, destination: demand.destination, weightKg: demand.weightKg)
    }

    /// The same for an order of which some fields could not be read; those are left out.
    package func problems(
        origin: GeoPoint?, destination: GeoPoint?, weightKg: Double?
    ) -> [FleetStoreError.InvalidField] {
        var problems: [FleetStoreError.InvalidField] = []
        for case (let name, let point?) in [("origin", origin), ("destination", destination)] {
            if !point.isValid {
                problems.append(.init(name, "expected lat in -90…90 and lon in -180…180"))
            } else if !city.bounds.contains(point) {
                problems.append(.init(name, "lies outside the city's bounds, see /zones"))
            } else if let area = city.noFly.first(where: { $0.polygon.contains(point) }) {
                problems.append(.init(name, "lies in the no-fly area \(area.name), see /zones"))
            }
        }
        let heaviest = rules.heaviestPayloadKg
        if let weightKg, !(weightKg > 0 && weightKg <= heaviest) {
            problems.append(.init("weight", "expected kilograms above 0, at most \(heaviest), found \(weightKg)"))
        }
        return problems
    }
}
