import ApplicationKit
import ArgumentParser
import CommandKit
import Settings

/// `stormo call`: a request to a gateway, for those who have a token and no cluster secret.
struct CallCommand: AsyncParsableCommand {
    enum Scope: SettingScope {
        static let definitions =
            CommonSettings.http + [
                CommonSettings.context.definition, CommonSettings.configuration.definition,
                CommonSettings.logLevel.definition,
            ]
    }

    static let configuration = CommandConfiguration(
        commandName: "call", abstract: "Send a request to a gateway with a token, and print the response.",
        discussion: """
              stormo context add shop --url https://gateway:8080 --token-file ~/shop.token --ca ~/ca.crt
              stormo call PUT /topics/shop.orders '{"partitions":4}'
              stormo call GET /queues

            A refusal goes to standard error. Exits with 1 for it, and with 3 if the outcome of a change is unknown.
            """)

    private static let methods = ["GET", "PUT", "POST", "PATCH", "DELETE"]
    /// Longer than a receive waits, and than the pause between a stream's comments.
    private static let silenceMs: Int64 = 75_000
    private static let bodyBytesMax = 64 << 20

    @Argument(help: "GET, PUT, POST, PATCH or DELETE.") var method: String
    @Argument(help: "The path with its query, percent-encoded.") var path: String
    @Argument(help: "The body as JSON; - reads it from standard input.") var json: String?
    @OptionGroup var flags: SettingFlags<Scope>

    mutating func validate() throws {
        method = method.uppercased()
        guard Self.methods.contains(method) else {
            throw ValidationError("the method must be one of \(Self.methods.joined(separator: ", "))")
        }
        guard path.hasPrefix("/"), path.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F && $0 != UInt8(ascii: "#") }) else {
            throw ValidationError("the path must begin with /, and percent-encode spaces, # and all but ASCII")
        }
        guard method != "GET" || json == nil else { throw ValidationError("GET takes no body") }
    }

    func run() async throws {
        let settings = try CommandContext(flags).settings
        let base = try settings.optional(CommonSettings.url) ?? ""
        guard let url = WebhookURL(base.dropLast(base.hasSuffix("/") ? 1 : 0) + path) else {
            throw ConfigurationError.refused(
                "no gateway to ask: give --url https://HOST:PORT, or a context that has it")
        }
        var headers = json == nil ? [:] : ["Content-Type": "application/json"]
        headers["Authorization"] = try settings.optional(CommonSettings.tokenFile).map {
            "Bearer \(try Self.token(in: $0))"
        }
        let body = json == "-" ? try StandardInput().rest(bytesMax: Self.bodyBytesMax) : Array((json ?? "").utf8)
        let authorities = try settings.optional(CommonSettings.ca)
        guard let client = try? WebhookClient(secret: nil, authoritiesPath: authorities, authoritiesFlag: "--ca") else {
            throw ConfigurationError.refused("\(authorities ?? "--ca") cannot be read as certificates in PEM format")
        }
        try await send(WebhookRequest(body: body, headers: headers), to: url, by: client)
    }

    private func send(_ request: WebhookRequest, to url: WebhookURL, by client: WebhookClient) async throws {
        var (refusal, last) = ([UInt8](), UInt8(ascii: "\n"))
        let status: Int
        do {
            status = try await client.call(method, url, request, silenceMs: Self.silenceMs) { status, bytes in
                guard status < 300 else {
                    refusal += bytes
                    return refusal.count < 1 << 20
                }
                last = bytes.last ?? last
                return Console.bytes(bytes)
            }
        } catch {
            Console.error("stormo: \(error)")
            throw ExitCode(error.wasSent && method != "GET" ? CommandExit.unknown : CommandExit.failure)
        }
        if last != UInt8(ascii: "\n") { Console.line("") }
        guard status >= 300 else { return }
        Console.error("stormo: \(status) \(String(decoding: refusal, as: UTF8.self))")
        // By the HTTP contract, 4xx and 503 change nothing.
        throw ExitCode(status >= 500 && status != 503 && method != "GET" ? CommandExit.unknown : CommandExit.failure)
    }

    private static func token(in path: String) throws -> String {
        let words = try Files.read(path, bytesMax: 8 << 10).split { $0 == 0x0A || $0 == 0x0D }
        guard words.count == 1, words[0].allSatisfy({ (0x20..<0x7F).contains($0) }) else {
            throw ConfigurationError.refused("\(path) must hold one line: the token")
        }
        return String(decoding: words[0], as: UTF8.self)
    }
}
