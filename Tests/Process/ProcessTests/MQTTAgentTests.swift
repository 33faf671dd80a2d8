import Foundation
import StormoClient
import Testing

@testable import Stormo

extension ProcessTests {
    /// `stormo agent mqtt` between Debian's Mosquitto and a cluster.
    @Suite struct MQTTAgentTests {
        private func start(_ arguments: [String]) throws -> Process {
            let process = Process()
            (process.executableURL, process.arguments) = (URL(fileURLWithPath: "/usr/bin/env"), arguments)
            process.standardError = FileHandle.nullDevice
            try process.run()
            return process
        }

        @Test func `a device is listed and assigned, and a killed agent loses none of its readings`() async throws {
            try await TestCluster.with { cluster, client in
                try await cluster.waitUntilReady(client)
                let ports = try FreePorts.take(2)
                let http = HTTPCaller(port: ports[0])
                var processes: [StormoProcess] = []
                defer { for process in processes { process.signal(9) } }
                func run(_ arguments: String...) throws {
                    processes.append(
                        try StormoProcess(
                            arguments[1], arguments + ["--seeds", cluster.seeds.joined(separator: ",")],
                            log: cluster.directory.newPath("agent.log")))
                }
                func publish(second: Int) throws {
                    let payload = #"{"energy":\#(second),"power":500,"last_seen":\#(1_716_120_000 + second)}"#
                    let address = ["-h", "127.0.0.1", "-p", "\(ports[1])"]
                    try start(
                        ["mosquitto_pub", "-q", "1", "-r", "-t", "zigbee2mqtt/hall/left", "-m", payload] + address
                    ).waitUntilExit()
                }
                try run("gateway", "--listen", "127.0.0.1:\(ports[0])")
                try run("agent", "ingestor")
                try run("agent", "mqtt", "--mqtt-broker", "mqtt://127.0.0.1:\(ports[1])")
                try await eventually("the broker is shown as down", processes) {
                    try await http.call("GET", "/devices").text.contains("Connection refused")
                }
                let configuration = try cluster.directory.file(
                    "broker.conf", "listener \(ports[1]) 127.0.0.1\nallow_anonymous true\n")
                let broker = try start(["/usr/sbin/mosquitto", "-c", configuration])
                defer { kill(broker.processIdentifier, SIGKILL) }
                try await eventually("the broker is connected", processes) {
                    try await http.call("GET", "/devices").text.contains(#""connected":true"#)
                }
                try publish(second: 0)
                try await eventually("the device is listed", processes) {
                    let text = try await http.call("GET", "/devices").text
                    return text.contains(#""id":"zigbee2mqtt:hall/left","floor":null"#) && text.contains(#""kw":0.5"#)
                }

                let path = "/devices/zigbee2mqtt:hall%2Fleft"
                #expect(try await http.call("PUT", path, #"{"floor":7}"#).status == 200)
                #expect(try await http.call("PUT", "/devices/tasmota:other", #"{"floor":7}"#).status == 409)
                #expect(try await http.call("PUT", "/devices/other", #"{"floor":8}"#).status == 404)
                for second in 1...10 { try publish(second: second) }
                processes.removeLast().signal(9)
                for second in 11...20 { try publish(second: second) }
                try run("agent", "mqtt", "--mqtt-broker", "mqtt://127.0.0.1:\(ports[1])")
                try await eventually("every reading is stored", processes) {
                    try await http.call("GET", "/floors/7/readings").json["count"].number == 20
                }
                processes.removeLast().signal(9)
                #expect(try await http.call("DELETE", path).status == 204)
                #expect(try await http.call("PUT", "/devices/tasmota:other", #"{"floor":7}"#).status == 200)
            }
        }
    }
}
