import DroneDispatchRules
import Tables
import Wire

/// Trips in the columns of New York's taxi records, which are laid over a city and given weights.
struct TripTable: Sendable {
    private static let names = [
        "hour", "minute", "pickup_latitude", "pickup_longitude", "dropoff_latitude", "dropoff_longitude",
    ]
    /// The share of the trips' ends that is cut off at each edge before they are laid over a city.
    private static let trimmed = 0.01

    private let columns: [TableColumn]

    /// Returns nil for a table of other columns.
    init?(_ table: Table) {
        columns = Self.names.compactMap(table.column(named:))
        guard columns.count == Self.names.count, table.column(named: "origin_lat") == nil else { return nil }
    }

    /// A trip where it was recorded, without a weight. Its day does not matter for a day's replay.
    func trip(in row: TableRow) throws(FileProblem) -> RecordedOrder {
        let numbers = columns.compactMap { $0.measurement(in: row)?.value }
        guard numbers.count == 6, (0..<24).contains(numbers[0]), (0..<60).contains(numbers[1]) else {
            throw FileProblem("expected an hour, a minute and four coordinates")
        }
        return RecordedOrder(
            timeMs: Int64(numbers[0] * 60 + numbers[1]) * 60_000,
            demand: DeliveryDemand(
                origin: GeoPoint(latitude: numbers[2], longitude: numbers[3]),
                destination: GeoPoint(latitude: numbers[4], longitude: numbers[5]), weightKg: 0))
    }

    /// The trips over the city's zones, with weights up to `heaviestKg`; nil for each one that leads out of them.
    static func orders(
        of trips: [RecordedOrder], over city: City, weights: WeightTable, heaviestKg: Double, seed: UInt64
    ) -> [RecordedOrder?] {
        let ends = trips.flatMap { [$0.demand.origin, $0.demand.destination] }
        guard let source = CityFit.core(of: ends, trimmed: trimmed) else { return [] }
        let zones = GeoBounds(enclosing: city.zones.flatMap(\.polygon.corners)) ?? city.bounds
        let fit = CityFit(source: source, target: zones)
        var generator = SplitMix64(seed: seed)
        return trips.map { trip in
            // Drawn for every trip, so that one that is skipped does not change the others' weights.
            let weight = max(0.001, min(heaviestKg, weights.draw(using: &generator)))
            guard let origin = fit.place(trip.demand.origin), let destination = fit.place(trip.demand.destination)
            else { return nil }
            return RecordedOrder(
                timeMs: trip.timeMs, demand: DeliveryDemand(origin: origin, destination: destination, weightKg: weight))
        }
    }
}
