import DroneDispatch
import DroneDispatchRules
import RealData
import Testing

/// Files of others, read as a user would have them read. What is expected comes from the descriptions of the data sets.
@Suite struct RealFlightTests {
    @Test(
        .enabled(if: RealData.has("nyc-taxi-od") && RealData.has("parcel-weights"), Comment(rawValue: RealData.hint)))
    func `trips of another city become orders`() throws {
        let weights = try WeightFile.weights(
            bytes: Array(RealData.text("parcel-weights/percentiles.csv").utf8), path: "percentiles.csv")
        let settings = FleetSettings()
        let file = try OrderFile(bytes: Array(RealData.text("nyc-taxi-od/trips.csv.gz").utf8), path: "trips.csv")
        let contents = try file.orders(over: .rome, rules: settings, weights: weights, seed: 1)
        // A few trips lead out of the city that they are laid over.
        #expect(contents.orders.count + contents.skipped == 6_000 && contents.skipped < 300)
        let light = contents.orders.count { $0.demand.weightKg <= 1 }
        #expect(abs(Double(light) / Double(contents.orders.count) - 0.61) < 0.03)
        let rule = Assignment(settings: settings, city: .rome)
        let carried = contents.orders.count { rule.impossibility(of: $0.demand) == nil }
        #expect(Double(carried) > 0.95 * Double(contents.orders.count))
    }
}
