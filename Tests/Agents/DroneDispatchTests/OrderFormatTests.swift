import DroneDispatch
import DroneDispatchRules
import Testing
import Wire

/// Order files as businesses write them. Every file is read on 18 March 2026 at 08:00 UTC.
@Suite struct OrderFormatTests {
    typealias Flags = [OrderFileOptions.Name: String]

    static let nowMs = ms("2026-03-18T08:00:00Z")
    static let header = "pickup_lat,pickup_lng,dropoff_lat,dropoff_lng"
    static let places = "41.9051,12.4701,41.8852,12.5003"
    static let rome: Flags = [.timeZone: "Europe/Rome"]

    static func ms(_ text: String) -> Int64 { Int64(Timestamp.milliseconds(rfc3339: text) ?? 0) }

    func file(_ text: String, _ flags: Flags = [:]) throws -> OrderFile {
        try OrderFile(bytes: Array(text.utf8), path: "orders.csv", options: OrderFileOptions(flags))
    }

    /// A file with the places, and then these columns and rows.
    func file(_ columns: String, rows: [String], _ flags: Flags = [:]) throws -> OrderFile {
        try file("\(Self.header),\(columns)\n" + rows.map { "\(Self.places),\($0)\n" }.joined(), flags)
    }

    func imported(_ file: OrderFile) throws -> OrderFile.Contents<OrderFile.Order> {
        try file.orders(admittedBy: OrderEntrance(city: .rome, rules: FleetSettings(), nowMs: Self.nowMs))
    }

    func replayed(_ file: OrderFile) throws -> OrderFile.Contents<RecordedOrder> {
        try file.orders(over: .rome, rules: FleetSettings(), weights: .marketplace, seed: 1, nowMs: Self.nowMs)
    }

    @Test func `a flag gives the weight that a file lacks`() throws {
        let error = #expect(throws: (any Error).self) { try file("note", rows: ["a"]) }
        #expect(error.map { "\($0)" }?.contains("one weight in kg with --weight") == true)
        #expect(try imported(file("note", rows: ["a"], [.weight: "0.7"])).orders.map(\.demand.weightKg) == [0.7])
        let mixed = try file("weight_g,note", rows: ["250,a", ",b"], [.weight: "0.7"])
        #expect(try imported(mixed).orders.map(\.demand.weightKg) == [0.25, 0.7])
        for bad in ["0", "nan", "500", "1kg"] {
            #expect(throws: (any Error).self) { try OrderFileOptions([.weight: bad]) }
        }
    }

    @Test(arguments: [
        "order_id,created_at,\(header),weight\nA,2026-03-18T09:05:00Z,\(places),0.5\nB,2026-03-18T09:06:00Z,\(places),1.25",
        """
        Bestellungen;18.03.2026

        Auftragsnummer;Datum;Uhrzeit;Abholung Breite;Abholung Länge;Zielbreite;Ziellänge;Gewicht (g)
        A;18.03.2026;09:05;41,9051;12,4701;41,8852;12,5003;500
        B;18.03.2026;09:06;41,9051;12,4701;41,8852;12,5003;1250
        """,
        """
        Numero ordine\tData ordine\tRitiro\tConsegna\tPeso
        A\t18/03/2026 09:05\t41.9051, 12.4701\t41,8852; 12,5003\t500 g
        B\t18/03/2026 09:06\t41.9051,12.4701\t41.8852 12.5003\t1.25 kg
        """,
        """
        ,,Pickup,,Dropoff,,
        Ref,Date,Lat,Lon,Lat,Lon,Weight
        ,,deg,deg,deg,deg,lbs
        A,3/18/2026 9:05 AM,\(places),1.102311
        B,3/18/2026 9:06 AM,\(places),2.755778
        """,
        """
        {"id":"A","timestamp":1773824700,"origin":{"lat":41.9051,"lon":12.4701},"destination":{"lat":41.8852,"lon":12.5003},"weight":0.5}
        {"id":"B","timestamp":1773824760,"origin":{"lat":41.9051,"lon":12.4701},"destination":{"lat":41.8852,"lon":12.5003},"weight":1.25}
        """,
    ])
    func `the same orders are read from any form without flags`(text: String) throws {
        let contents = try replayed(file(text))
        #expect(contents.complaints == [])
        #expect(contents.orders.map(\.timeMs) == ["2026-03-18T09:05:00Z", "2026-03-18T09:06:00Z"].map(Self.ms))
        #expect(contents.orders.map(\.terms.reference) == ["A", "B"])
        let (origin, destination) = (
            GeoPoint(latitude: 41.9051, longitude: 12.4701), GeoPoint(latitude: 41.8852, longitude: 12.5003)
        )
        #expect(
            contents.orders.map(\.demand)
                == [0.5, 1.25].map { DeliveryDemand(origin: origin, destination: destination, weightKg: $0) })
    }

    @Test func `an unquoted decimal comma before an empty last cell is not read as a whole weight`() throws {
        func weights(_ rows: [String], _ flags: Flags = [:]) throws -> [Double] {
            try imported(file("weight_kg,note", rows: rows, flags)).orders.map(\.demand.weightKg)
        }
        let mixed = try imported(file("weight_kg,note", rows: ["1,5,", "2,"]))
        #expect(mixed.orders.map(\.demand.weightKg) == [2])
        #expect(mixed.complaints.count == 1 && mixed.complaints[0].contains("1,5 may be one number"))

        let error = #expect(throws: OrderFileError.self) { try weights(["1,5,", "2,25,"]) }
        #expect(error?.problem.contains("1,5 may be one weight") == true)
        #expect(try weights(["1,5,", "2,25,"], [.decimal: "point"]) == [1, 2])
        #expect(try weights(["1,5,", "2,"], [.decimal: "point"]) == [1, 2])
        #expect(try weights(["1,5,", "2.5,7,"]) == [1, 2.5])
        #expect(try weights(["\"1,5\",,", "2,,"]) == [1.5, 2])
    }

    @Test(arguments: [
        ("earliest,latest", "2026-03-19T14:00:00+01:00,2026-03-19T15:00:00Z"),
        ("not_before,deadline", "19.03.2026 14:00,19.03.2026 16:00"), ("Lieferdatum,von,bis", "19.03.2026,14:00,16:00"),
        ("Data consegna,Fascia oraria", "19/03/2026,14:00-16:00"), ("time_window", "2026-03-19 14:00-16:00"),
        ("Datum,frühestens,spätestens", "19.03.2026,14:00,16:00"),
        ("ready_at (UTC),due (UTC)", "2026-03-19 13:00,2026-03-19 15:00"),
        ("Delivery date,Time window", "3/19/2026,2:00 - 4:00 PM"),
    ])
    func `a window is read in the file's zone`(columns: String, cells: String) throws {
        let contents = try imported(file("weight,\(columns)", rows: ["1,\(cells)"], Self.rome))
        #expect(contents.complaints == [])
        let expected = DeliveryTerms(
            earliestMs: Self.ms("2026-03-19T13:00:00Z"), latestMs: Self.ms("2026-03-19T15:00:00Z"))
        #expect(contents.orders.map(\.terms) == [expected])
    }

    @Test func `a date is a whole day and a range may pass midnight`() throws {
        let day = try imported(file("weight,delivery_date", rows: ["1,2026-03-29"], Self.rome)).orders.first?.terms
        #expect(day?.earliestMs == Self.ms("2026-03-28T23:00:00Z") && day?.latestMs == Self.ms("2026-03-29T22:00:00Z"))
        let night = try imported(file("weight,slot", rows: ["1,22:00-02:00"], Self.rome)).orders.first?.terms
        #expect(
            night?.earliestMs == Self.ms("2026-03-18T21:00:00Z") && night?.latestMs == Self.ms("2026-03-19T01:00:00Z"))
    }

    @Test(
        arguments: [
            ("weight,latest", "1,2026-03-19 16:00", "--time-zone", rome),
            ("weight,latest", "1,04/05/2026 16:00 UTC", "--dates", [.dates: "month-first"]),
            ("weight,priority", "1,2", "--priorities", [.priorities: "1=urgent,2=high"]),
            ("weight", "500", "weight=weight:g", [.columns: "weight=weight:g"]),
            ("weight_g", "1.250", "--decimal", [.decimal: "comma"]),
            ("weight (stone)", "1", "weight_kg=NAME", [.columns: "weight=weight (stone):lb"]),
            ("weight,mass", "1,2", "could each be weight_kg", [.columns: "weight=mass"]),
            ("weight,created", "1,46099.25", "time=created:days", [.columns: "time=created:days"]),
            ("weight,date", "1,2026-03-25T10:00:00Z", "earliest=date", [.columns: "earliest=date"]),
            ("weight,country", "1,GR", "weight_unit=country", [.columns: "weight_unit=none"]),
            ("weight,Financial Status", "1,refunded", "status=none", [.columns: "status=none"]),
            ("weight,latest,Time zone", "1,2026-03-19 16:00,UTC", "its time zone is", [.timeZone: "UTC"]),
            (
                "weight,Lieferdatum,Uhrzeit", "1,19.03.2026,14:00", "window=Lieferdatum+Uhrzeit",
                [.columns: "window=Lieferdatum+Uhrzeit", .timeZone: "UTC"]
            ),
        ] as [(String, String, String, Flags)])
    func `what is ambiguous names the flag that decides`(columns: String, cells: String, hint: String, flags: Flags)
        throws
    {
        var complaint = ""
        do { complaint = try imported(file(columns, rows: [cells])).complaints.joined() } catch {
            complaint = "\(error)"
        }
        #expect(complaint.contains(hint), "\(complaint)")
        let contents = try imported(file(columns, rows: [cells], flags))
        #expect(contents.orders.count == 1 && contents.complaints == [])
    }

    @Test(arguments: ["weight,weight_unit", "Weight,UOM", "Gewicht,Einheit", "Peso,U.M.", "weight.value,weight.units"])
    func `a column may hold the unit of each weight`(columns: String) throws {
        let contents = try imported(file(columns, rows: ["500,g", "16,OZ", "2,kg", "2,pcs", "2,"]))
        #expect(contents.orders.map(\.demand.weightKg) == [0.5, 0.453592, 2] && contents.skipped == 2)
    }

    @Test func `the unit in a header goes before a column of units`() throws {
        #expect(try imported(file("grams,weight_unit", rows: ["500,lb"])).orders.map(\.demand.weightKg) == [0.5])
    }

    @Test func `a first order without a digit is reported`() throws {
        let contents = try imported(file("\(Self.header),weight\n#N/A,#N/A,#N/A,#N/A,#N/A\n\(Self.places),1\n"))
        #expect(contents.orders.count == 1 && contents.complaints.map { $0.prefix(7) } == ["line 2:"])
    }

    @Test func `a day counts without a time slot`() throws {
        let contents = try imported(file("weight,Delivery date,Time window", rows: ["1,2026-03-20,"], Self.rome))
        #expect(contents.orders.map(\.terms.earliestMs) == [Self.ms("2026-03-19T23:00:00Z")])
    }

    @Test func `a replay keeps a window's distance from its order`() throws {
        let rows = ["1,2025-01-01 09:00,2025-01-01 09:30,hoch", "1,2025-01-01 09:01,2025-01-01 09:02,"]
        let contents = try replayed(file("weight,time,latest,Priorität", rows: rows))
        let terms = contents.orders.map { $0.terms(placedAtMs: 1_000, speedFactor: 10) }
        #expect(terms == [DeliveryTerms(priority: .high, latestMs: 181_000)])
        #expect(contents.complaints.first?.hasPrefix("line 3: latest cannot be met") == true)
    }

    @Test func `other columns cannot spoil a file with the basic ones`() throws {
        let contents = try replayed(
            file(
                """
                Exported,2026-03-18
                time,origin_lat,origin_lon,destination_lat,destination_lon,weight_kg,priority,delivery_time,pickup_lat
                36091.5,\(Self.places),1,2,17,0
                """))
        #expect(contents.orders.map(\.timeMs) == [36_091_500] && contents.orders.map(\.terms) == [DeliveryTerms()])
        #expect(contents.skipped == 0 && contents.complaints.count == 1)
    }

    @Test func `a row keeps its key when the file is corrected`() throws {
        let keys = try [["1", "x", "1", "2"], ["3", "2", "1", "1"]].map {
            try imported(file("weight", rows: $0)).orders.map(\.idempotencyKey)
        }
        #expect(Set(keys[0]).count == 3 && Set(keys[1]).count == 4 && Set(keys[0]).isSubset(of: keys[1]))
    }
}
