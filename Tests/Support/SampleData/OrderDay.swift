/// A day of delivery orders over Rome, made up.
///
/// No order is anybody's. How they are spread follows what has been published:
/// - **Hours**: two peaks at mealtimes, the evening's the higher one, and about as much at its height as a seventh of the
///   day, as in five days of a delivery service (*Meal Delivery Routing Problem* instances, Grubhub and Georgia Tech 2018;
///   counted by hour), moved to when Rome eats.
/// - **Irregularity**: orders come in clusters, so counts of ten minutes vary more than independent ones would. The rate is
///   therefore itself drawn from a gamma distribution (Jongbloed and Koole 2001, *Managing uncertainty in call centres using
///   Poisson mixtures*).
/// - **Hot spots**: a tenth of the shops have almost four tenths of the orders, as in the same five days; popularity falls by
///   rank as a power (Zipf).
/// - **Distances**: half are under 2 km, one in ten over 4 km, one in a hundred over 7 km, as in the same five days.
/// - **Weights**: the shares published for 32,945 products of a marketplace (Olist 2018): 21 % up to 250 g, 41 % up to 500 g,
///   61 % up to 1 kg, 76 % up to 2 kg, 87 % up to 5 kg, 94 % up to 10 kg, 97 % up to 15 kg.
package enum OrderDay {
    private struct Place {
        var latitude: Double
        var longitude: Double
    }

    /// Orders in each hour, on average.
    private static let perHour: [Double] = [
        7, 3, 1, 1, 1, 1, 2, 6, 12, 16, 20, 32, 66, 74, 38, 20, 18, 22, 38, 72, 98, 74, 36, 16,
    ]

    /// The first minute: before lunch, so that a replay soon has something to show.
    private static let startMinute = 600

    /// Length of a slot of time that is equally busy throughout, in minutes, and how little slots differ.
    private static let slot = (minutes: 10, shape: 9)

    /// Where shops stand close together: squares and streets that everybody in Rome knows. The busiest comes first.
    private static let quarters: [Place] = [
        Place(latitude: 41.8955, longitude: 12.4722),  // Campo de' Fiori
        Place(latitude: 41.9010, longitude: 12.5013),  // Termini
        Place(latitude: 41.8893, longitude: 12.4700),  // Trastevere
        Place(latitude: 41.9071, longitude: 12.4630),  // Cola di Rienzo
        Place(latitude: 41.8970, longitude: 12.5170),  // San Lorenzo
        Place(latitude: 41.8765, longitude: 12.4760),  // Testaccio
        Place(latitude: 41.8850, longitude: 12.5100),  // San Giovanni
        Place(latitude: 41.9130, longitude: 12.5210),  // Piazza Bologna
        Place(latitude: 41.8890, longitude: 12.5290),  // Pigneto
        Place(latitude: 41.9240, longitude: 12.4930),  // Parioli
        Place(latitude: 41.8335, longitude: 12.4690),  // EUR
        Place(latitude: 41.9270, longitude: 12.4690),  // Flaminio
    ]

    private static let shops = (count: 90, popularity: 0.74, radiusM: 380.0)
    private static let distance = (medianM: 2_000.0, spread: 0.56, atMostM: 8_500.0)

    /// Shares of weights, in percent and grams.
    private static let weights: [(percent: Double, grams: Double)] = [
        (0, 50), (21, 250), (41, 500), (61, 1_000), (76, 2_000), (87, 5_000), (94, 10_000), (97, 15_000), (100, 30_000),
    ]

    /// Where deliveries are made: the parts of the city that the fleet serves, without the airport in the south-east.
    private static let served = (latitude: 41.815...41.955, longitude: 12.425...12.575)

    /// The day as a file for the order generator's replay. Every seed gives another day, and always the same one.
    package static func csv(seed: UInt64) -> String {
        var draws = Draws(seed: seed)
        let shops = shops(&draws)
        let popularity = (1...shops.count).map { 1 / Exact.power(Double($0), Self.shops.popularity) }
        var lines = ["time,origin_lat,origin_lon,destination_lat,destination_lon,weight_kg"]
        for time in times(&draws) {
            let shop = shops[draws.index(weights: popularity)]
            let customer = customer(of: shop, &draws)
            let places = [shop, customer].flatMap { [decimals($0.latitude, 5), decimals($0.longitude, 5)] }
            lines.append(([String(time)] + places + [decimals(weight(&draws) / 1_000, 3)]).joined(separator: ","))
        }
        return lines.joined(separator: "\n") + "\n"
    }

    /// When orders come in, in seconds since the first midnight.
    private static func times(_ draws: inout Draws) -> [Int] {
        var times: [Int] = []
        for start in stride(from: startMinute, to: startMinute + 1_440, by: slot.minutes) {
            let hour = Double(start) / 60
            // The rate of an hour is that at its middle; in between it goes evenly from one to the next.
            let (before, share) = ((hour - 0.5).rounded(.down), (hour - 0.5) - (hour - 0.5).rounded(.down))
            let (first, next) = (perHour[(Int(before) + 24) % 24], perHour[(Int(before) + 25) % 24])
            let rate = (first + share * (next - first)) * draws.busyness(shape: slot.shape) / 3_600
            var moment = draws.exponential(mean: 1 / rate)
            while moment < Double(slot.minutes * 60) {
                times.append(start * 60 + Int(moment))
                moment += draws.exponential(mean: 1 / rate)
            }
        }
        return times
    }

    private static func shops(_ draws: inout Draws) -> [Place] {
        (0..<shops.count).map { index in
            // The most popular shops stand in the busiest quarters, the others anywhere.
            let quarter = quarters[index < quarters.count ? index : Int(draws.share() * Double(quarters.count))]
            return moved(quarter, east: shops.radiusM * draws.normal(), north: shops.radiusM * draws.normal())
        }
    }

    private static func customer(of shop: Place, _ draws: inout Draws) -> Place {
        while true {
            let metres = draws.logNormal(median: distance.medianM, spread: distance.spread)
            let direction = draws.direction()
            let place = moved(shop, east: metres * direction.x, north: metres * direction.y)
            if metres <= distance.atMostM, served.latitude.contains(place.latitude),
                served.longitude.contains(place.longitude)
            {
                return place
            }
        }
    }

    /// A place some metres away; a degree of longitude is that much shorter at Rome's latitude.
    private static func moved(_ place: Place, east: Double, north: Double) -> Place {
        Place(latitude: place.latitude + north / 111_195, longitude: place.longitude + east / (111_195 * 0.7445))
    }

    private static func weight(_ draws: inout Draws) -> Double {
        let percent = draws.share() * 100
        let upper = weights.firstIndex { $0.percent > percent } ?? weights.count - 1
        let (from, to) = (weights[upper - 1], weights[upper])
        return from.grams + (percent - from.percent) / (to.percent - from.percent) * (to.grams - from.grams)
    }
}
