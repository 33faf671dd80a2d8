import DroneDispatch
import DroneDispatchRules
import FoundationEssentials
import Testing

@Suite("files of orders")
struct OrderFileTests {
    func read(_ text: String, seed: UInt64 = 1) throws(OrderFileError) -> OrderFile.Contents<RecordedOrder> {
        try OrderFile(bytes: Array(text.utf8), path: "orders.csv").orders(
            over: .rome, rules: FleetSettings(), weights: .marketplace, seed: seed)
    }

    @Test func columnsMayComeInAnyOrderAndTimesInBothForms() throws {
        let contents = try read(
            """
            weight_kg, time, origin_lat, origin_lon, destination_lat, destination_lon\r
            1.5, 60, 41.9, 12.5, 41.88, 12.47\r
            0.25,1970-01-01T00:02:00.500Z,41.9,12.5,41.88,12.47\r
            2,1970-01-01 00:03:00,41.9,12.5,41.88,12.47\r
            """)
        #expect(contents.orders.map(\.timeMs) == [60_000, 120_500, 180_000])
        #expect(contents.orders.map(\.demand.weightKg) == [1.5, 0.25, 2])
        #expect(contents.orders[0].demand.origin == GeoPoint(latitude: 41.9, longitude: 12.5))
        #expect(contents.orders[0].demand.destination == GeoPoint(latitude: 41.88, longitude: 12.47))
        #expect(contents.skipped == 0)
    }

    @Test func timesOfDayGoOnBehindMidnightAndStandAlone() throws {
        let places = "41.9,12.5,41.88,12.47,1"
        let contents = try read(
            """
            time,origin_lat,origin_lon,destination_lat,destination_lon,weight_kg
            23:59:59,\(places)
            00:00:01,\(places)
            23:59:58,\(places)
            5,\(places)
            """)
        #expect(contents.orders.map(\.timeMs) == [86_399_000, 86_401_000, 86_398_000 + 86_400_000])
        #expect(
            contents.complaints.count == 1 && contents.complaints[0].hasPrefix("line 5: its time is written otherwise"))
    }

    @Test func badLinesAreSkippedAndNamed() throws {
        let contents = try read(
            """
            time,origin_lat,origin_lon,destination_lat,destination_lon,weight_kg
            soon,41.9,12.5,41.88,12.47,1
            1,41.9,12.5,41.88,12.47
            2,91,12.5,41.88,12.47,1

            3,41.9,12.5,41.88,12.47,0
            4,41.9,12.5,41.88,12.47,31
            5,41.9,12.5,41.88,12.47,1
            """)
        #expect(contents.orders.map(\.timeMs) == [5_000])
        #expect(contents.skipped == 5)
        #expect(contents.complaints.map { $0.prefix(7) } == ["line 2:", "line 3:", "line 4:", "line 6:", "line 7:"])
    }

    @Test func aSpreadsheetsFileIsReadAndForbiddenPlacesAreNamed() throws {
        let contents = try read(
            "\u{FEFF}time;origin_lat;origin_lon;destination_lat;destination_lon;weight_kg\r\n"
                + "1;41,80;12,59;41,88;12,47;0,5\r\n2;41,90;12,50;41,88;12,47;0,5\r\n3;45,0;9,0;41,88;12,47;0,5\r\n")
        #expect(contents.orders.map(\.timeMs) == [2_000] && contents.skipped == 2)
        #expect(contents.complaints[0] == "line 2: origin lies in the no-fly area Ciampino, see /zones")
        #expect(contents.complaints[1].hasPrefix("line 4: origin lies outside the city"))
    }

    @Test func filesThatHoldNothingSayWhy() {
        for (text, why) in [
            ("", "is empty"), ("a,b\n1,2", "has no column for origin_lat"),
            (
                "time,origin_lat,origin_lon,destination_lat,destination_lon,weight_kg\nx,1,1,1,1,1",
                "no line holds an order"
            ),
        ] {
            do {
                _ = try read(text)
                Issue.record("read: \(text)")
            } catch {
                #expect(error.description.contains(why), "\(error)")
            }
        }
        #expect(throws: OrderFileError.self) {
            try OrderFile(path: "/nonexistent/orders.csv")
        }
    }

    // Three made-up rows with the columns of New York's trip records.
    static let trips = """
        obs_id,train_id,duration,day,hour,minute,weekday,pickup_longitude,pickup_latitude,dropoff_longitude,dropoff_latitude,trip_distance,pickup_NTACode,dropoff_NTACode
        a,train,900,5,10,48,5,-73.98,40.75,-73.96,40.78,2.3,X1,X2
        b,train,400,12,14,22,5,-73.97,40.77,-73.975,40.76,0.7,X2,X1
        c,train,300,14,2,7,7,-73.975,40.755,-73.965,40.775,1.5,X1,X2
        d,train,300,14,25,7,7,-73.975,40.755,-73.965,40.775,1.5,X1,X2
        """

    @Test func tripsOfAnotherCityAreLaidOverThisOne() throws {
        let contents = try read(Self.trips)
        #expect(contents.orders.map(\.timeMs) == [38_880_000, 51_720_000, 7_620_000])
        #expect(contents.skipped == 1)
        for order in contents.orders {
            #expect(
                City.rome.bounds.contains(order.demand.origin) && City.rome.bounds.contains(order.demand.destination))
            #expect(order.demand.weightKg > 0 && order.demand.weightKg <= 30)
        }
        // Shapes are kept: 3,737.0 m and 1,189.0 m by vector algebra in the recording.
        let lengths = contents.orders.map { $0.demand.origin.distance(to: $0.demand.destination) }
        #expect(abs(lengths[0] / lengths[1] - 3_737.0 / 1_189.0) < 0.01)
        #expect(try read(Self.trips).orders == contents.orders)
        #expect(try read(Self.trips, seed: 2).orders.map(\.demand.weightKg) != contents.orders.map(\.demand.weightKg))
    }

    @Test func percentilesAreRead() throws {
        let table = try WeightFile.weights(
            bytes: Array("percentile,weight_g\n0,2\n50,700\n100,40425\n".utf8), path: "p.csv")
        #expect(table.kilograms(atPercent: 50) == 0.7)
        #expect(throws: OrderFileError.self) {
            try WeightFile.weights(bytes: Array("percentile,weight_g\n0,x\n".utf8), path: "p.csv")
        }
        #expect(throws: OrderFileError.self) {
            try WeightFile.weights(bytes: Array("percentile,weight_g\n5,9\n1,3\n".utf8), path: "p.csv")
        }
    }

    @Test func theShippedOrdersCanAllBeCarried() throws {
        var folder = URL(filePath: #filePath)
        for _ in 0..<4 { folder.deleteLastPathComponent() }
        let path = folder.appending(path: "deploy/sample-data/orders.csv").path()
        let settings = FleetSettings()
        let contents = try OrderFile(path: path).orders(over: .rome, rules: settings, weights: .marketplace, seed: 1)
        #expect(contents.orders.count > 500 && contents.skipped == 0)
        let rule = Assignment(settings: settings, city: .rome)
        for order in contents.orders {
            #expect(rule.impossibility(of: order.demand) == nil, "\(order)")
        }
    }

    @Test func aScheduleFollowsItsSourceAndRepeats() {
        let contents = [3_000, 1_000, 1_000].map { (timeMs: Int64) in
            RecordedOrder(
                timeMs: timeMs,
                demand: DeliveryDemand(
                    origin: .init(latitude: 41.9, longitude: 12.5), destination: .init(latitude: 41.9, longitude: 12.5),
                    weightKg: Double(timeMs)))
        }
        func schedule(repeats: Bool) -> OrderSchedule {
            OrderSchedule(
                .replay(contents, speedFactor: 2, repeats: repeats), city: .rome, weights: .marketplace, maxWeightKg: 1,
                seed: 1)
        }
        var once = schedule(repeats: false)
        var dues: [Double] = []
        while let order = once.next() { dues.append(order.dueMs) }
        #expect(dues == [0, 0, 1_000])
        var again = schedule(repeats: true)
        #expect((0..<6).compactMap { _ in again.next()?.dueMs } == [0, 0, 1_000, 2_000, 2_000, 3_000])
        var random = OrderSchedule(
            .random(.poisson(perMinute: 60)), city: .rome, weights: .marketplace, maxWeightKg: 1, seed: 1)
        let first = (0..<50).compactMap { _ in random.next()?.dueMs }
        #expect(first.count == 50 && first == first.sorted() && first[49] > 20_000 && first[49] < 100_000)
        let south = GeoBounds(minLatitude: 10, minLongitude: 10, maxLatitude: 11, maxLongitude: 11)
        let other = City(bounds: south, zones: [], chargePoints: [], areas: [])
        let changes = [random.change(to: other), once.change(to: other)]
        #expect(changes == [true, false])
        let next = random.next()?.order.demand.origin
        #expect(next.map(south.contains) == true)
    }
}
