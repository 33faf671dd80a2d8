import EnergyGuardRules
import Testing

@testable import EnergyGuard

@Suite struct DevicePayloadTests {
    /// 2026-11-16T06:00:00Z.
    private static let six: Int64 = 1_794_808_800_000

    /// Each reading as `device seconds kwh exported kw amp volt phases`, with `-` for what is unknown. The time is counted from
    /// six o'clock, and the capture is read an hour later.
    private func read(_ capture: String, zone: CivilZone = .utc) throws -> [String] {
        var reader = MeterCapture(zone: zone, nowMs: Self.six + 3_600_000)
        var found: [DeviceReading] = []
        for line in capture.split(separator: "\n") { found += try reader.readings(line: Array(line.utf8)) }
        return (found + reader.finish()).map { found in
            let reading = found.reading
            let values = [reading.kwh, reading.exportedKwh, reading.kw, reading.amp, reading.volt]
            let time = found.hasOwnTime ? "\((reading.timestampMs - Self.six) / 1_000)" : "now"
            return ([found.device, time] + values.map { $0?.description ?? "-" } + ["\(reading.phases.count)"]).joined(
                separator: " ")
        }
    }

    @Test func tasmota() throws {
        let capture = """
            tele/plug/SENSOR {"Time":"2026-11-16T07:00:00","ENERGY":{"Total":1.5,"Today":0.1,"Power":0,"Voltage":0,"Current":0}}
            sdm/tele/SENSOR {"Time":"2026-11-16T06:00:05Z","ENERGY":{"Total":16,"ImportActive":10,"ExportActive":[1,2,3],"Power":[-100,200,300],"Voltage":[230,150,232],"Current":[1,2,3]}}
            07:00:09 MQT: stat/main/STATUS10 = {"StatusSNS":{"Time":"1970-06-11T05:35:26","":{"Total_in":21.5,"Total_out":3,"Power_curr":-136}}}
            tele/solar/SENSOR {"Time":"2026-11-16T07:00:00","INA219":{"Voltage":12.1,"Current":1,"Power":12}}
            tele/plug/STATE {"Time":"2026-11-16T07:00:00","POWER":"ON"}
            tele/plug/LWT Online
            tele/tank/SENSOR {"Time":"2026-11-16T07:00:00","Tank":{"Level":12}}
            """
        #expect(
            try read(capture, zone: CivilZone(name: "CET", utcOffsetMinutes: 60)) == [
                "tasmota:plug 0 1.5 - 0.0 0.0 - 0", "tasmota:sdm 5 10.0 6.0 0.4 3.0 204.0 3",
                "tasmota:main now 21.5 3.0 -0.136 - - 0",
            ])
    }

    @Test func aDamagedTelegramInARecordingMakesNoReading() throws {
        var reader = MeterCapture(zone: .utc, nowMs: Self.six)
        var found: [DeviceReading] = []
        let start = ["/X5", "", "1-0:1.8.1(000123.456*kWh)"]
        for line in start + ["1-0:1.7.0(01.193*kW)", "!A8E2"] + start + ["1-0:1.7.0(91.193*kW)"] {
            found += try reader.readings(line: Array(line.utf8))
        }
        #expect(throws: PayloadError.self) { try reader.readings(line: Array("!A8E2".utf8)) }
        found += reader.finish()
        #expect(found.map(\.reading.kw) == [1.193])
    }

    @Test func shellyOfTheFirstGeneration() throws {
        let capture = """
            shellies/shellyem-0/emeter/0/power 4200.5
            shellies/shellyem-0/emeter/0/voltage 230.4
            shellies/shellyem-0/emeter/0/energy 77
            shellies/shellyem-0/emeter/1/power -50
            shellies/shellyem-0/emeter/0/total 64541.0
            shellies/plug/relay/0/energy 120000
            shellies/plug/relay/0 on
            shellies/shellyem-0/emeter/0/power 10
            """
        #expect(
            try read(capture) == [
                "shelly:shellyem-0:0 now 64.541 - 4.2005 - 230.4 0", "shelly:plug:0 now 2.0 - - - - 0",
                "shelly:shellyem-0:0 now 64.541 - 0.01 - 230.4 0", "shelly:shellyem-0:1 now - - -0.05 - - 0",
            ])
    }

    @Test func theChannelsOfA3EMAreAddedUpOnlyWhenAllAreKnown() throws {
        func capture(_ name: String, channels: Range<Int>) -> String {
            channels.map { "shellies/\(name)/emeter/\($0)/power 100\nshellies/\(name)/emeter/\($0)/total 1000\n" }
                .joined()
        }
        #expect(try read(capture("shellyem3-A", channels: 0..<3)) == ["shelly:shellyem3-A now 3.0 - 0.3 - - 3"])
        #expect(try read(capture("shellyem3-A", channels: 1..<3)) == ["shelly:shellyem3-A now - - - - - 3"])
        #expect(try read(capture("cellar", channels: 0..<3)).first == "shelly:cellar now 3.0 - 0.3 - - 3")
        #expect(
            try read(capture("cellar", channels: 0..<2)).map { $0.prefix(15) } == [
                "shelly:cellar:0", "shelly:cellar:1",
            ])
    }

    @Test func shellyNotificationsAreJoinedAndDateItsStatus() throws {
        func notification(_ seconds: Double, _ component: String) -> String {
            #"main/events/rpc {"src":"shellypro3em-0","method":"NotifyStatus","params":{"ts":\#(1_794_808_800 + seconds),\#(component)}}"#
        }
        let capture = [
            notification(
                0.25,
                #""em:0":{"a_voltage":231,"b_voltage":229,"c_voltage":0.1,"a_current":2,"b_current":1,"total_current":3,"total_act_power":876}"#
            ),
            notification(0.5, #""emdata:0":{"total_act":952100.0,"total_act_ret":0}"#),
            #"main/status/emdata:0 {"id":0,"total_act":952100.0,"total_act_ret":0}"#,
            notification(30, #""em:0":{"total_act_power":900}"#), notification(31, #""sys":{"uptime":5}"#),
            notification(600, #""emdata:0":{"total_act":952200.0}"#),
        ]
        #expect(
            try read(capture.joined(separator: "\n")) == [
                "shelly:main 0 952.1 0.0 0.876 2.0 230.0 2", "shelly:main 30 - - 0.9 2.0 230.0 2",
                "shelly:main 600 952.2 - - - - 0",
            ])
    }

    @Test func shellyChannels() throws {
        let capture = """
            pm/status/pm1:0 {"id":0,"voltage":230,"current":1,"apower":-200,"aenergy":{"total":5000},"ret_aenergy":{"total":2000}}
            pro/status/em1:1 {"id":1,"act_power":100,"voltage":null}
            pro/status/em1data:1 {"id":1,"total_act_energy":7000,"total_act_ret_energy":1000}
            pro/status/switch:0 {"id":0,"output":true}
            """
        #expect(
            try read(capture) == ["shelly:pm:0 now 3.0 2.0 -0.2 1.0 230.0 0", "shelly:pro:1 now 7.0 1.0 0.1 - - 0"])
    }

    @Test func zigbee2MQTT() throws {
        let capture = """
            zigbee2mqtt/2nd floor/plug {"energy":9.5,"power":876,"voltage":231,"current":null,"last_seen":1794808801000}
            zigbee2mqtt/a {"energy":1,"power":89,"power_phase_b":384,"power_phase_c":0,"voltage":230,"voltage_phase_b":220,"voltage_phase_c":240}
            z2m/b {"linkquality":9,"energy_a":1,"energy_b":2,"energy_c":3,"power":60,"power_a":10,"power_b":20,"power_c":30,"produced_energy":4}
            zigbee2mqtt/c {"energy_a":0,"energy_b":149,"energy_flow_a":"producing","energy_produced_a":29,"power_a":130,"power_b":8,"power_ab":-122}
            zigbee2mqtt/door {"battery":90,"voltage":3005,"linkquality":40}
            zigbee2mqtt/a/set {"power":5}
            zigbee2mqtt/d/energy 12.5
            other/meter {"energy":5000,"power":3}
            """
        #expect(
            try read(capture) == [
                "zigbee2mqtt:2nd floor/plug 1 9.5 - 0.876 - 231.0 0", "zigbee2mqtt:a now 1.0 - 0.473 - 230.0 3",
                "zigbee2mqtt:b now 6.0 4.0 0.06 - - 3", "zigbee2mqtt:c:a now 0.0 29.0 -0.13 - - 0",
                "zigbee2mqtt:c:b now 149.0 - 0.008 - - 0", "zigbee2mqtt:d now 12.5 - - - - 0",
            ])
    }

    @Test func dsmrAsJSON() throws {
        let capture = """
            {"timestamp":"2026-11-16T06:00:00+00:00","electricity_delivered_1":"700.000","electricity_delivered_2":"252.100","electricity_returned_1":"1","electricity_returned_2":"2","electricity_currently_delivered":"0.000","electricity_currently_returned":"0.5","phase_voltage_l1":"231.0","phase_voltage_l2":null}
            P1/all {"timestamp":"261116070010W","energy_delivered_tariff1":[{"value":5,"unit":"kWh"}],"power_delivered":[{"value":300,"unit":"W"}]}
            """
        #expect(try read(capture) == ["dsmr 0 952.1 3.0 -0.5 - 231.0 0", "dsmr:P1 10 5.0 - 0.3 - - 0"])
    }

    @Test(arguments: [true, false]) func dsmrInSplitTopics(isTimeFirst: Bool) throws {
        func telegram(second: Int, _ values: [String]) -> [String] {
            let time = ["timestamp 2026-11-16T07:00:\(second)+01:00"]
            return (isTimeFirst ? time + values : values + time).map { "dsmr/reading/\($0)" }
        }
        let lines =
            telegram(
                second: 10,
                ["electricity_delivered_1 700", "electricity_delivered_2 1", "electricity_currently_delivered 2"])
            + telegram(
                second: 40,
                ["electricity_delivered_2 1.5", "electricity_currently_delivered 3", "phase_voltage_l2 None"])
        #expect(
            try read(lines.joined(separator: "\n")) == [
                "dsmr:dsmr 10 701.0 - 2.0 - - 0", "dsmr:dsmr 40 701.5 - 3.0 - - 0",
            ])
    }

    @Test func aRawTelegram() throws {
        let telegram = [
            "/ISK5\\2M550T-1012", "", "0-0:1.0.0(261116070003W)", "1-0:1.8.1(000100.500*kWh)",
            "1-0:1.8.2(000200.250*kWh)",
            "1-0:1.7.0(01.193*kW)", "1-0:32.7.0(230.0*V)", "1-0:52.7.0(220.0*V)", "1-0:51.7.0(004*A)",
            "0-1:24.2.1(261116070000W)(00012.345*m3)", "!3AA0",
        ]
        let expected = " 3 300.75 - 1.193 4.0 225.0 2"
        #expect(try read(telegram.joined(separator: "\n")) == ["dsmr" + expected])
        let payload = telegram.joined(separator: "\\r\\n").replacing("\\2", with: "\\\\2")
        #expect(try read(#"{"topic":"home/p1/raw","payload":"\#(payload)"}"#) == ["dsmr:home/p1" + expected])
    }

    @Test(arguments: [
        "2026-11-16T07:00:07+0100 shellies/p/relay/0/power 50", "\u{FEFF}1794808807.25 shellies/p/relay/0/power 50\r",
        "2026-11-16 06:00:07\tshellies/p/relay/0/power\t50",
        #"{"tst":"2026-11-16T07:00:07.953152+0100","topic":"shellies/p/relay/0/power","qos":0,"payload":50}"#,
    ])
    func aRecordersTimeDatesALine(line: String) throws {
        #expect(MeterCapture.recognizes(Array(line.utf8)))
        #expect(try read(line) == ["shelly:p:0 7 - - 0.05 - - 0"])
    }

    @Test(arguments: [
        "", "time,kwh", "2026-11-16 06:00;12,5", #"{"piano":1,"sensore2_kw":2}"#,
        #"{"timestamp":1794808800,"power":3}"#,
    ])
    func otherFilesAreNoCaptures(line: String) { #expect(!MeterCapture.recognizes(Array(line.utf8))) }

    @Test(arguments: [
        (#"{"ENERGY":{"Total":1"#, "invalid JSON"), ("shellies/p/relay/0/power nan", "power: expected a number"),
        (#"{"ENERGY":{"Power":1e12}}"#, "power: expected -100000.0 to"),
        (#"{"Time":"2026-11-16T09:00:00","ENERGY":{"Power":1}}"#, "120 minutes ahead"),
        ("shellies/\(String(repeating: "x", count: 200))/relay/0/power 1", "at most 200 bytes"),
    ])
    func aBadLineIsRefusedWithItsCause(line: String, cause: String) {
        #expect { try read(line) } throws: { "\($0)".contains(cause) }
    }
}
