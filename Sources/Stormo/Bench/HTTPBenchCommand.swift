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
            gateway: gateway, token: try settings.optional(BenchSettings.token), valueBytes: bytes)
        try await runner.http(calls, isWriting: operation == .put, format)
    }
}

/// The requests of one key, as bytes.
struct KeyCalls: Sendable {
    let gateway: HostPort
    let token: String?
    let valueBytes: Int

    /// Reads the key.
    var get: [UInt8] { request("GET", body: "") }

    /// Writes the key.
    var put: [UInt8] {
        request("PUT", body: "{\"value\":\"\(String(repeating: "v", count: max(0, valueBytes - 2)))\"}")
    }

    private func request(_ method: String, body: String) -> [UInt8] {
        var lines = ["\(method) /kv/bench-http HTTP/1.1", "Host: \(gateway)"]
        if let token { lines.append("Authorization: Bearer \(token)") }
        if !body.isEmpty { lines += ["Content-Type: application/json", "Content-Length: \(body.utf8.count)"] }
        return Array((lines.joined(separator: "\r\n") + "\r\n\r\n" + body).utf8)
    }
}
