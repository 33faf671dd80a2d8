import ApplicationKit
import EnergyGuardRules
import Foundation
import JSON
import Testing
import Wire

@testable import EnergyGuard

@Suite struct BuildingDocumentTests {
    private func read<Document: BuildingDocument>(_ type: Document.Type, _ json: String) throws(EnergyInputError)
        -> Document
    {
        try Document(json: JSONValue(input: Array(json.utf8)), limits: ReadingLimits())
    }

    private func refusal(_ type: (some BuildingDocument).Type, _ json: String) -> String {
        do { return "accepted \(try read(type, json))" } catch { return error.description }
    }

    @Test func `documents of version 1 open whole, and a later version is refused`() throws {
        let file = URL(filePath: #filePath).appending(path: "../../../Process/Released/energy-building-1.json")
            .standardized
        let keys = try JSONDecoder().decode([String: String].self, from: Data(contentsOf: file))
        let tree = try read(MeterTreeDocument.self, try #require(keys[MeterTreeDocument.key.description]))
        let entries: [MeterTree.Entry] = [
            .init(.group("Annex")), .init(.meter(3), parent: .group("Annex")), .init(.meter(31), parent: .meter(3)),
            .init(.meter(101), isReversed: true),
        ]
        #expect(tree.tree == MeterTree(name: "Head office", main: 100, entries: entries))
        #expect(
            try read(MeterTreeDocument.self, String(decoding: tree.encoded(forStorage: true), as: UTF8.self)) == tree)
        let tariff = try read(TariffDocument.self, try #require(keys[TariffDocument.key.description]))
        #expect(tariff.tariff == SampleSite.tariff)
        #expect(
            try read(TariffDocument.self, String(decoding: tariff.encoded(forStorage: true), as: UTF8.self)) == tariff)
        #expect(try read(TariffDocument.self, #"{"version":1}"#).tariff == nil)
        #expect(
            refusal(TariffDocument.self, #"{"version":3}"#)
                == "version: expected 2, found a later one: upgrade this process")
    }

    @Test func `stored corrections, prices and dated tariffs open whole`() throws {
        let file = URL(filePath: #filePath).appending(path: "../../../Process/Released/energy-corrections-1.json")
            .standardized
        let keys = try JSONDecoder().decode([String: String].self, from: Data(contentsOf: file))
        let startMs: Int64 = 1_772_323_200_000
        let log = try CorrectionLog(storedBytes: Array(keys["energy:p1:corrections", default: ""].utf8))
        #expect(log.inForce.factor(atMs: startMs) == 40 && log.inForce.netsPhases(atMs: startMs))
        #expect(log.entries[3].correction == .swap(atMs: startMs, oldKwh: 9, newKwh: 1))
        func bytes(_ key: String) -> [UInt8] { Array(keys[key, default: ""].utf8) }
        #expect(try FactorIndex(storedBytes: bytes("energy:factors")).byFloor == [1: log.inForce.factors])
        #expect(try ImportDocument(storedBytes: bytes("energy:import:0my4rmq9srpg")).current?.overrides == true)
        struct Devices: Decodable { let content: DeviceAssignments }
        let devices = try JSONDocument.decode(Devices.self, from: bytes("energy:devices")).content
        #expect(devices.mappings == ["tasmota:head": FieldMapping(paths: ["kwh": "Z.a:Wh"])])
        let month = try PriceMonth(storedBytes: Array(keys["energy:prices:2026-03", default: ""].utf8))
        #expect(month.quarters.map(\.startMs) == [startMs + 900_000])
        let tariffs = try read(TariffDocument.self, keys["energy:tariff", default: ""])
        #expect(tariffs.periods.map(\.price) == [0.25, 0.1])
        #expect(
            try read(TariffDocument.self, String(decoding: tariffs.encoded(forStorage: true), as: UTF8.self)) == tariffs
        )
    }

    @Test func `a dated tariff joins the stored ones unless it overlaps them`() throws {
        var stored = try read(TariffDocument.self, #"{"currency":"EUR","price":1}"#)
        func add(_ members: String) throws {
            let request = try read(TariffDocument.self, #"{"currency":"EUR",\#(members)}"#)
            stored = try request.amendment?(stored) ?? request
        }
        try add(#""price":3,"valid_from":"2026-06-01""#)
        try add(#""price":9,"valid_from":"2026-01-01""#)
        try add(#""price":2,"valid_from":"2026-01-01""#)
        let error = #expect(throws: EnergyInputError.self) {
            try add(#""price":4,"valid_from":"2026-05-01","valid_to":"2026-07-01""#)
        }
        #expect(error?.description.contains("from 2026-06-01 overlaps") == true)
        #expect(stored.periods.map(\.price) == [1, 2, 3])
        let edited = #""price":5,"valid_from":"2026-09-01","earlier":[{"currency":"EUR","price":1}]"#
        try add(edited)
        #expect(stored.periods.map(\.price) == [1, 2, 3, 5])
        try add(edited + #","replace":true"#)
        #expect(stored.periods.map(\.price) == [1, 5])
    }

    @Test(arguments: [
        (
            #"[{"floor":4,"parent":1},{"floor":1,"parent":2},{"floor":2,"parent":1}]"#,
            "nodes[0].parent: the tree has a cycle: floor 1 is under floor 2 is under floor 1"
        ),
        (#"[{"floor":1,"parent":1}]"#, "nodes[0].parent: the tree has a cycle: floor 1 is under floor 1"),
        (
            #"[{"group":"A","parent":1},{"floor":1,"parent":"A"}]"#,
            #"nodes[0].parent: the tree has a cycle: group "A" is under floor 1 is under group "A""#
        ),
        (#"[{"floor":100,"parent":1}]"#, "nodes[0]: floor 100 is the main meter, so it cannot be under floor 1"),
        (#"[{"floor":1},{"floor":1}]"#, "nodes[1]: floor 1 is listed twice; it can have only one place in the tree"),
        (#"[{"floor":1,"parent":"2"}]"#, #"nodes[0]: floor 1 is under group "2", which is not listed"#),
        (#"[{"floor":1,"parnet":2}]"#, "nodes[0].parnet: is not known; expected floor, parent, reversed"),
        (
            "[" + (1...8).map { #"{"floor":\#($0),"parent":\#($0 + 1)}"# }.joined(separator: ",") + "]",
            "nodes[0].parent: floor 1 is 9 levels deep; a tree has at most 8"
        ),
    ])
    func `an invalid tree is refused with its cause`(nodes: String, message: String) {
        #expect(refusal(MeterTreeDocument.self, #"{"main":100,"nodes":\#(nodes)}"#) == message)
    }

    @Test(arguments: [
        (#""from":"05:45","to":"08:00""#, #"bands[1]: "B" overlaps "A": both apply on mon at 05:45 in month 1"#),
        (#""days":["fri"],"months":[2,7]"#, #"bands[1]: "B" overlaps "A": both apply on fri at 00:00 in month 2"#),
        (#""from":"20:00","to":"22:15""#, #"bands[1]: "B" overlaps "A": both apply on mon at 22:00 in month 1"#),
        (#""from":"06:00","to":"22:00""#, "accepted"), (#""days":["sat","sun"]"#, "accepted"),
        (#""months":[3]"#, "accepted"),
        (#""from":"7:10""#, "bands[1].from: expected a quarter of an hour from 00:00 to 24:00"),
        (#""days":[]"#, "bands[1].days: expected one or more weekdays"),
        (#""months":[0]"#, "bands[1].months: expected one or more months"),
    ])
    func `bands may touch but not overlap`(members: String, outcome: String) {
        let night = #"{"name":"A","price":1,"from":"22:00","to":"06:00","days":["mon","fri"],"months":[1,2]}"#
        let json = #"{"currency":"EUR","price":1,"bands":[\#(night),{"name":"B","price":2,\#(members)}]}"#
        #expect(refusal(TariffDocument.self, json).hasPrefix(outcome), "\(refusal(TariffDocument.self, json))")
    }

    @Test func `a tariff names all its invalid members`() {
        #expect(
            refusal(TariffDocument.self, #"{"currency":"€","demand_price":-1}"#)
                == #"currency: expected three capital letters, as in EUR, found "€"; "#
                + "price: is missing; expected a number from -1000000000 to 1000000000; "
                + "demand_price: expected a number from 0 to 1000000000, found -1")
    }
}
