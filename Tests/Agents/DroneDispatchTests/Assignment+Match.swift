import DroneDispatchRules

extension Assignment {
    /// The drone that each delivery gets among the free ones, with every chosen way planned.
    func match(_ waiting: [WaitingDelivery], among drones: [Drone], free: [Int]) -> [Departure?] {
        var lengths = RouteLengths(city.airspace)
        return Matching(free.map { Departure(drones[$0], index: $0, settings: settings) }, of: drones, by: self)
            .solve(waiting, lengths: &lengths).map { $0?.departure }
    }
}
