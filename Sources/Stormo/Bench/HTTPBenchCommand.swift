import ArgumentParser
import CommandKit
import Settings
import Wire
import WireTransport

/// `stormo bench http`: measures a gateway.
struct HTTPBenchCommand: AsyncParsableCommand {
    /// What is done with a key.
    enum Operation: String, ExpressibleByArgument, CaseIterable {
        case get, put
    }

    static let configuration = CommandConfiguration(
        commandName: "http", abstract: "Measure keys over HTTP, through a gateway.",
        discussion: """
            All connections ask for one key, or write it. What measures takes processor time as well: on the same host it is taken \
            from the gateway.
            """)

    @Argument(help: "get or put.") var operation: Operation
    @OptionGroup var flags: SettingFlags<BenchScope>
    @OptionGroup var format: OutputOptions

    func run() async throws {
        let context = try CommandContext(flags)
        let settings = context.settings
        let bytes = try settings.value(BenchSettings.valueBytes)
        let runner = try BenchRunner(context, parameters: ["value bytes": bytes], itemName: nil)
        let gateway =
            try settings.optional(BenchSettings.gateway) ?? runner.gateway ?? HostPort(host: "127.0.0.1", port: 8_080)
        let calls = KeyCalls(
            gateway: gateway, token: try settings.optional(BenchSettings.token),
            values: BenchValues(bytes: bytes, isIncompressible: try settings.value(BenchSettings.incompressible)))
        try await runner.http(calls, isWriting: operation == .put, format)
    }
}

/// The requests of one key, as bytes.
struct KeyCalls: Sendable {
    let gateway: HostPort
    let token: String?
    let values: BenchValues

    /// Reads the key.
    var get: HTTPLoad.Requests {
        let request = Array(head("GET", []).utf8)
        return { _ in request }
    }

    /// Writes the key, with another value each time.
    var put: HTTPLoad.Requests {
        let opening = "{\"value\":"
        let headers = ["Content-Type: application/json", "Content-Length: \(opening.utf8.count + values.bytes + 1)"]
        let start = Array((head("PUT", headers) + opening).utf8)
        return { [values] number in
            var request: [UInt8] = []
            request.reserveCapacity(start.count + values.bytes + 1)
            request += start
            request += values.value(seed: number)
            request.append(UInt8(ascii: "}"))
            return request
        }
    }

    private func head(_ method: String, _ headers: [String]) -> String {
        var lines = ["\(method) /kv/bench-http HTTP/1.1", "Host: \(gateway)"]
        if let token { lines.append("Authorization: Bearer \(token)") }
        return (lines + headers).joined(separator: "\r\n") + "\r\n\r\n"
    }
}
