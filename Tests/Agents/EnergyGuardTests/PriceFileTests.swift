import EnergyGuardRules
import Tables
import Testing

@testable import EnergyGuard

struct PriceFileTests {
    private func read(_ header: String, _ rows: [String]) throws -> PriceFile {
        try read("Start,\(header)\n" + rows.map { "2026-10-25 \($0)\n" }.joined())
    }

    private func read(_ text: String, zone: String? = "Europe/Berlin", _ hints: PriceFile.Hints = .init()) throws
        -> PriceFile
    {
        let options = try MeterFileOptions(zone: .utc) { $0 == "time-zone" ? zone : nil }
        return try PriceFile(ByteSource(Array(text.utf8)), hints: hints, options: options)
    }

    private func refusal(_ text: String, _ hints: PriceFile.Hints = .init()) -> String {
        #expect(throws: MeterFileRefusal.self) { try read(text, hints) }?.reason ?? ""
    }

    /// Each price is its row's number.
    private func day(_ date: String, hours: [Int] = Array(0..<24), header: String = "Start,EUR/MWh") -> String {
        header + "\n" + hours.enumerated().map { "\(date) \($1):00,\($0)\n" }.joined()
    }

    @Test func `the hour that comes twice has two prices`() throws {
        let file = try read("Price (EUR/MWh)", ["01:00,80", "02:00,-5", "02:00,60", "03:00,90"])
        let hourly = [0.08, -0.005, 0.06, 0.09]
        #expect(file.prices == hourly.flatMap { [$0, $0, $0, $0] })
        #expect(file.quarters.first?.ms == EnergyTime.milliseconds("2026-10-24T23:00:00Z"))
    }

    @Test(arguments: ["¢", "eurocent", "cts", "Rappen", "gr"])
    func `hundredths are not taken for the currency`(unit: String) throws {
        #expect(try read("Price \(unit)/kWh", ["08:00,12", "09:00,14"]).prices.first == 0.12)
    }

    @Test func `a unit is asked for unless the file proves it`() throws {
        for header in ["Start,Price bani/kWh", "Time,Hinta"] {
            #expect(refusal(day("2026-01-14", header: header)).contains("unit=cent"))
        }
        #expect(refusal(day("2026-01-14", hours: [0, 1], header: "Time,Hinta")).contains("unit=cent"))
        #expect(try read("Price JPY/kWh", ["08:00,52", "09:00,64"]).prices.first == 52)
        #expect(try read("price", ["08:00,0.1", "09:00,0.2"]).prices.first == 0.1)
    }

    @Test func `times from one o'clock to midnight are asked about, unless the header says what they are`() throws {
        func text(_ time: String) -> String {
            day("2026-01-14", hours: Array(1..<24), header: "\(time),EUR/MWh") + "2026-01-15 0:00,23\n"
        }
        func start(_ time: String, stamps: String? = nil) throws -> String {
            let options = try MeterFileOptions(zone: .utc) { $0 == "stamps" ? stamps : nil }
            let file = try PriceFile(ByteSource(Array(text(time).utf8)), hints: .init(), options: options)
            return String(EnergyTime.text(file.quarters[0].ms).prefix(13))
        }
        #expect(refusal(text("Time")).contains("stamps=end"))
        #expect(try [start("End"), start("Time", stamps: "end")].allSatisfy { $0 == "2026-01-14T00" })
        #expect(try [start("Start"), start("Time", stamps: "start")].allSatisfy { $0 == "2026-01-14T01" })
        #expect(try read(day("2026-01-14", header: "Time,EUR/MWh")).quarters.count == 96)
    }

    @Test(arguments: [
        ("08:00,0.1 09:00,0.2 09:00,0.3", "the same time"), ("08:00,80 09:00,90", "unit=mwh"),
        ("08:00,0.1 12:00,0.2", "an hour apart"),
    ])
    func `a second series, a doubtful unit and a doubtful interval are refused`(_ rows: String, _ cause: String) {
        let refusal = #expect(throws: MeterFileRefusal.self) {
            try read("price", rows.split(separator: " ").map(String.init))
        }
        #expect(refusal?.reason.contains(cause) == true)
    }

    @Test(arguments: [
        ("08:00,1 09:00,2 11:00,1", 12, "10:00"), ("08:00,1 08:15,2 08:45,1", 3, "08:30"),
        ("08:00,1 09:00,2 09:00,2 10:00,n/e 11:00,1 11:15,1", 10, "10:00"),
    ])
    func `a gap is named, and lengthens no price`(_ rows: String, _ quarters: Int, _ from: String) throws {
        let file = try read("price", rows.split(separator: " ").map(String.init))
        #expect(file.quarters.count == quarters && file.notes.contains("no price from 2026-10-25T\(from)"))
    }

    @Test func `an odd hour at a clock change costs only that hour`() throws {
        let spring = try read(day("2026-03-29"))
        #expect(spring.quarters.count == 92 && spring.prices[8] == 0.003 && spring.notes.contains("left out: 4."))
        let autumn = try read(day("2026-10-25"))
        #expect(autumn.quarters.count == 96 && autumn.notes.contains("no price from 2026-10-25T02:00:00+01:00"))
        let inUTC = try read(day("2026-10-25", hours: [0, 1, 2] + Array(2..<24)), zone: nil)
        #expect(inUTC.quarters.count == 92 && inUTC.notes.contains("Lines 4 and 5"))
    }

    @Test func `only what the file does not state is named as assumed`() throws {
        let bare = try read(day("2026-01-14", hours: [0, 1], header: "Start,price"), zone: nil, .init(currency: "EUR"))
        #expect(["EUR", "UTC"].allSatisfy { bare.notes.contains("\($0) is assumed") })
        let full = try read(day("2026-07-14", header: "MTU (CET/CEST),EUR/MWh"), zone: nil, .init(currency: "EUR"))
        #expect(
            full.quarters[0].ms == EnergyTime.milliseconds("2026-07-13T22:00:00Z") && !full.notes.contains("assumed"))
    }

    @Test func `hours may be written as ranges beside the date`() throws {
        let hours = ["00 - 01", "01\u{A0}-\u{A0}02", "02 - 03", "02 - 03", "03 - 04"]
        let file = try read("Date,Hours,EUR/MWh\n" + hours.map { "25-10-2026,\($0),31.5\n" }.joined())
        #expect(file.quarters.count == 20 && file.quarters[0].ms == EnergyTime.milliseconds("2026-10-24T22:00:00Z"))
    }

    @Test func `CET alone leaves a given zone without summer time`() throws {
        let starts = try [nil, "Africa/Algiers"].map {
            try read(day("2026-07-14", header: "Time CET,EUR/MWh"), zone: $0).quarters[0].ms
        }
        #expect(starts == ["2026-07-13T22:00:00Z", "2026-07-13T23:00:00Z"].compactMap(EnergyTime.milliseconds))
    }

    @Test(arguments: ["Start,EUR/MWh", "Start,Preis [€/MWh]", "Prices in EUR/MWh\nStart,SE3"])
    func `another currency than the tariff's is refused`(header: String) throws {
        let text = day("2026-01-14", header: header)
        #expect(refusal(text, .init(currency: "SEK")).contains("in EUR, and the tariff is in SEK"))
        #expect(try read(text, .init(currency: "EUR")).prices.last == 0.023)
    }

    @Test func `an area is asked for, and the tariff chooses among currencies`() throws {
        let rows = ["08:00,DK1,75,10", "08:00,DK2,150,20", "09:00,DK1,75,10", "09:00,DK2,225,30"]
        let text = "HourUTC,PriceArea,SpotPriceDKK,SpotPriceEUR\n" + rows.map { "2026-01-14 \($0)\n" }.joined()
        #expect(refusal(text, .init(unit: .mwh, currency: "DKK")).contains("DK2"))
        #expect(try Set(read(text, .init(area: "DK2", unit: .mwh, currency: "DKK")).prices) == [0.15, 0.225])
    }

    @Test func `an hourly area in a table of quarters is offered, and fills its hours`() throws {
        let rows = (0..<8).map { (row: Int64) in
            let times = [row, row + 1].map { EnergyTime.text(LiveFloor.monday + $0 * 900_000) }
            return "\(times[0]);\(times[1]);\(row % 4 == 0 ? "60" : "-");70\n"
        }
        let text = "From;To;Nord €/MWh;Mitte €/MWh\n" + rows.joined()
        #expect(refusal(text).contains("Nord"))
        #expect(try read(text, .init(column: "Nord €/MWh")).prices == Array(repeating: 0.06, count: 8))
    }
}

extension PriceFile {
    fileprivate var prices: [Double] { quarters.map(\.price) }
    fileprivate var notes: String { understood.joined(separator: " ") }
}
