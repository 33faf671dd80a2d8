import EnergyGuardRules
import JSON
import Testing

@testable import EnergyGuard

@Suite struct PartialReadingTests {
    /// 2024-05-19T12:00:00Z.
    private let now: Int64 = 1_716_120_000_000
    private let time = #""timestamp":"2024-05-19T12:00:00.000Z""#
    private let released =
        #""piano":1,"sensore1_kwh":10.5,"sensore2_kw":2,"sensore3_corrente":9,"sensore3_tensione":231"#

    private func batch(_ members: String) throws -> ReadingDocument.Batch {
        try ReadingDocument.parse(JSONValue(input: Array("{\(members),\(time)}".utf8)), nowMs: now, invalid: .skip)
    }

    private func stored(_ members: String) throws -> String {
        let reading = try #require(try batch(members).readings.first)
        let bytes = ReadingDocument(reading).encoded()
        #expect(try JSONDocument.decode(ReadingDocument.self, from: bytes).reading == reading)
        return String(decoding: bytes, as: UTF8.self)
    }

    @Test func aCompleteReadingIsStoredAsTheReleaseStoredIt() throws {
        #expect(try stored(released) == "{\(released),\(time)}")
        #expect(try stored(#""floor":1,"kwh":10.5,"kw":2,"amps":9,"volts":231"#) == "{\(released),\(time)}")
        #expect(try stored(released + #","floor":"first","phases":3,"room":7"#) == "{\(released),\(time)}")
    }

    @Test func aMissingValueStaysMissing() throws {
        #expect(try stored(#""floor":1,"kw":2,"volts":null"#) == #"{"piano":1,"sensore2_kw":2,\#(time)}"#)
        #expect(try stored(#""piano":1,"exported_kwh":4"#) == #"{"piano":1,\#(time),"exported_kwh":4}"#)
    }

    @Test func totalsAreDerivedFromPhases() throws {
        let expected =
            #"{"piano":1,"sensore2_kw":0.3,"sensore3_corrente":-7,"sensore3_tensione":190,\#(time),"#
            + #""phases":[{"kw":0.1,"amps":5,"volts":230},{"kw":0.2,"amps":-7,"volts":150}]}"#
        #expect(try stored(#""floor":1,"kw":[0.1,0.2],"amps":[5,-7],"volts":[230,150]"#) == expected)
        #expect(
            try stored(#""floor":1,"phases":[{"kw":0.1,"amps":5,"volts":230},{"kw":0.2,"amps":-7,"volts":150}]"#)
                == expected)
        #expect(try batch(#""floor":1,"kw":[1,null,2]"#).readings.map(\.kw) == [nil])
    }

    @Test(arguments: [
        (#""floor":1"#, "reading"), (#""floor":1,"kw":1,"voltage":230"#, "voltage"),
        (#""floor":1,"piano":2,"kw":1"#, "floor"), (#""floor":1,"volts":-1"#, "volts"),
        (#""floor":-1,"kw":1"#, "floor"),
        (#""floor":1,"kw":[1,2,3,4]"#, "kw"), (#""floor":1,"kw":[1,"2"]"#, "kw[1]"),
        (#""floor":1,"exported_kwh":-1"#, "exported_kwh"), (#""floor":1,"kw":1,"phases":3"#, "phases"),
        (#""floor":1,"phases":[{"volt":1}]"#, "phases[0].volt"), (#""floor":1,"volts":[230,-1]"#, "phases[1].volts"),
    ])
    func aBadMemberIsNamed(members: String, field: String) throws {
        #expect(try batch(members).problems.map(\.field) == [field])
    }

    @Test func grantsSeeTheFloorThatIsStored() throws {
        for members in [#""floor":4,"kw":1"#, #""piano":null,"floor":4,"kw":1"#, released + #","floor":4"#] {
            let floor = ReadingInput.floor(of: try JSONValue(input: Array("{\(members)}".utf8)))
            #expect(try batch(members).readings.map(\.piano) == [floor])
        }
    }

    @Test func aPageKeepsPartialReadingsOutOfTheReleasedRows() throws {
        var page = LatestPage()
        page[floor: 1] = Reading(piano: 1, kw: 2, timestampMs: now)
        page[floor: 2] = Reading(piano: 2, kwh: 1, exportedKwh: 5, kw: 2, amp: 3, volt: 4, timestampMs: now)
        #expect(try LatestPage(storedBytes: page.storedBytes()) == page)
        #expect(String(decoding: page.storedBytes(), as: UTF8.self).hasPrefix(#"{"readings":[[2,1,2,3,4,\#(now)]],"#))
    }

    @Test func aMissingValueNeitherRaisesNorEndsAnAlert() throws {
        var engine = AlertEngine()
        var observations: [Observation] = []
        let readings: [(kw: Double?, volt: Double?)] = [(2, nil), (nil, 150), (2, nil), (nil, 230)]
        let alerts = readings.enumerated().map { index, values in
            let atMs = now + Int64(index) * 30_000
            let reading = Reading(piano: 1, kw: values.kw, volt: values.volt, timestampMs: atMs)
            let evaluation = engine.handle(reading, rules: BuildingRules(), nowMs: atMs)
            #expect(evaluation.sampleMs == atMs)
            observations += [evaluation.observation].compactMap(\.self)
            return evaluation.alerts.map(\.type)
        }
        #expect(alerts == [[], [.voltUnder], [], [.voltUnder]])
        let list = try #require(ObservationList(observations))
        #expect(try JSONDocument.decode(ObservationList.self, from: JSONDocument.encode(list)) == list)
    }
}
