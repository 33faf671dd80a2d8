import DroneDispatch
import DroneDispatchRules
import Testing

private typealias Map = MapSamples

/// The flag that a refusal offers removes that refusal.
struct FileOfferTests {
    private let orders = OrderFormatTests()

    /// The values of a flag as a shell would pass them.
    private func offers(_ flag: String, in text: String) -> [String] {
        text.matches(of: /(--\w+) (?:'((?:'\\''|[^'])*)'|(\S+))/).filter { $0.1 == flag }.map {
            String($0.2 ?? $0.3 ?? "").replacing(#"'\''"#, with: "'")
        }
    }

    @Test(arguments: [
        "nr,a,b,c,d,e\n7,PLACES,0.5", "nr,a,b,c,d,e\n7,PLACES,500", "HEADER,\"it's, net\"\nPLACES,500",
        "p;q;r\n41.9051, 12.4701;41.8852, 12.5003;0.5",
        "p,q,r\n\"41.9051, 12.4701\",\"41.8852, 12.5003\",0.5", "HEADER,weight,deadline\nPLACES,500,soon",
    ])
    func `following the offered columns gives the order`(layout: String) throws {
        let text = layout.replacing("HEADER", with: OrderFormatTests.header).replacing(
            "PLACES", with: OrderFormatTests.places)
        var flags: OrderFormatTests.Flags = [:]
        var found: DeliveryDemand?
        for _ in 0..<4 where found == nil {
            var refusal: String
            do {
                let contents = try orders.imported(orders.file(text + "\n", flags))
                (found, refusal) = (contents.orders.first?.demand, contents.complaints.joined())
            } catch { refusal = "\(error)" }
            guard found == nil else { break }
            let offer: String = try #require(offers("--columns", in: refusal).first, "\(refusal)")
            // Only the user knows which column has the weight.
            let weight = layout.contains("net") ? "it's, net" : layout.hasPrefix("p") ? "r" : "e"
            flags[.columns] = offer.replacing("weight_kg=NAME", with: "weight_kg=\(weight)")
        }
        #expect(!flags.isEmpty && found?.weightKg == 0.5)
        #expect(found?.origin.latitude == 41.9051 && found?.destination.longitude == 12.5003)
    }

    @Test(arguments: ["latitude,longitude,weight,loyalty,sensitivity", "p,q,weight,r,s"])
    func `a file of one depot is offered its place as the destination, and a flag for the origin`(header: String) throws
    {
        let text = "\(header)\n41.8852,12.5003,0.5,0.591,0.754\n"
        let refusal = "\(try #require(#expect(throws: (any Error).self) { try orders.file(text) }))"
        let offer = try #require(offers("--columns", in: refusal).first)
        #expect(refusal.contains("--origin LATITUDE,LONGITUDE"))
        let depot: OrderFormatTests.Flags = [.origin: "41.9051,12.4701"]
        for flags in [depot.merging([.columns: offer]) { $1 }] + (header.hasPrefix("latitude") ? [depot] : []) {
            let found = try orders.imported(orders.file(text, flags)).orders.first?.demand
            #expect(found?.origin.latitude == 41.9051 && found?.destination.longitude == 12.5003)
        }
    }

    @Test(arguments: ["lat,lon", "delivery_lat,delivery_lng"])
    func `a list of stops is offered the flag of the origin, and no guess of its weight`(place: String) throws {
        let text = "id,\(place),demand_kg,deadline_min\n1,41.8847,12.4973,2,150\n2,41.8884,12.5026,3,180\n"
        let refusal = "\(try #require(#expect(throws: (any Error).self) { try orders.file(text) }))"
        let offer = try #require(offers("--columns", in: refusal).first)
        #expect(refusal.contains("--origin LATITUDE,LONGITUDE") && offer.hasSuffix("weight_kg=NAME"), "\(refusal)")
        let flags: OrderFormatTests.Flags = [
            .origin: "41.9,12.47", .columns: offer.replacing("NAME", with: "demand_kg"),
        ]
        #expect(try orders.imported(orders.file(text, flags)).orders.map(\.demand.weightKg) == [2, 3])
    }

    @Test func `a row's own origin goes before the flag`() throws {
        let text = "origin;destination;weight\n41.9051, 12.4701;41.8852, 12.5003;0.5\n;41.8852, 12.5003;0.5\n"
        let found = try orders.imported(orders.file(text, [.origin: "41.9,12.48"])).orders
        #expect(found.map(\.demand.origin.latitude) == [41.9051, 41.9])
    }

    @Test func `places with commas between semicolons need no flag`() throws {
        let file = try orders.file("origin;destination;weight\n41.9051, 12.4701;41.8852, 12.5003;0.5\n")
        let found = try orders.imported(file).orders.first?.demand
        #expect(found?.origin.latitude == 41.9051 && found?.destination.longitude == 12.5003 && found?.weightKg == 0.5)
    }

    @Test(arguments: [true, false]) func `half swapped dates are refused`(isSwapped: Bool) throws {
        let rows = (1...20).map { isSwapped && $0 <= 12 ? "1,\($0)/6/2024 10:00" : "1,6/\($0)/2024 10:00" }
        let file = try orders.file("weight,created_at", rows: rows)
        if isSwapped {
            let error = #expect(throws: OrderFileError.self) { try orders.replayed(file) }
            #expect(error?.problem.contains("seem swapped") == true)
        } else {
            #expect(try orders.replayed(file).orders.count == 20)
        }
    }

    @Test(arguments: [Map.point(), Map.square(2_900)], [true, false])
    func `the offered exceptions leave out only the refused areas`(geometry: String, isSplit: Bool) throws {
        let properties = #""kind":"no_fly","name":"Same""#
        let (good, bad) = (Map.feature(properties), Map.feature(properties, geometry))
        let texts = isSplit ? [Map.collection(good), Map.collection(bad, bad)] : [Map.collection(bad, good, bad)]
        let files = try texts.enumerated().map { try CityFile(bytes: Array($1.utf8), path: "file \($0)") }
        let stored = try Map.load(Map.city()).city
        var options = CityImport.Options(nowMs: Map.nowMs)
        let error = try #require(throws: (any Error).self) { try CityImport(files, stored: stored, options: options) }
        options.exceptions = offers("--except", in: "\(error)")
        #expect(try CityImport(files, stored: stored, options: options).closesCentre(to: 400))
    }

    @Test func `no exception is offered for a part of the city`() {
        let refusal = Map.refusal(Map.city(Map.feature(#""kind":"park""#)))
        #expect(refusal.contains("its kind") && !refusal.contains("--except"))
    }
}
