import Testing

@testable import Gateway
@testable import GatewayTestKit

/// How the gateway treats connections, seen through bare sockets: what each client is promised by its version of HTTP.
@Suite(.serialized, .timeLimit(.minutes(2))) struct HTTPConnectionTests {
    private static let json = "Content-Type: application/json\r\n"

    /// Sends text on a new connection.
    private func connect(_ port: Int, _ text: String) throws -> HTTPSocket {
        let socket = try #require(HTTPSocket(port: port))
        socket.send(text)
        return socket
    }

    @Test func oldClientsSeeTheEndOfAnAnswer() async throws {
        try await withGateway { port in
            let socket = try connect(port, "GET /nope HTTP/1.0\r\n\r\n")
            let answer = try HTTPExchange(await socket.receive())
            #expect(socket.isAtEnd, "the connection stays open")
            #expect(answer.code == "path_not_found")
            #expect(answer.headers.hasPrefix("http/1.0 404") && answer.headers.contains("connection: close"))
        }
    }

    @Test(arguments: ["/kv/a": "503", "/drones": "404", "/topics": "503"])
    func whoSendsNoMoreStillGetsItsAnswer(path: String, status: String) async throws {
        try await withGateway { port in
            let socket = try connect(port, "GET \(path) HTTP/1.1\r\nHost: localhost\r\n\r\n")
            socket.finish()
            #expect(try HTTPExchange(await socket.receive()).status == status)
            #expect(socket.isAtEnd, "the connection stays open")
        }
    }

    @Test func oldClientsMayKeepTheirConnection() async throws {
        try await withGateway { port in
            let request = "GET /nope HTTP/1.0\r\nConnection: Keep-Alive\r\n\r\n"
            let socket = try connect(port, request)
            for _ in 0..<3 {
                let answer = try HTTPExchange(await socket.receive(until: "path_not_found\"}"))
                #expect(
                    answer.headers.contains("connection: keep-alive") && answer.headers.contains("content-length: "))
                socket.send(request)
            }
        }
    }

    @Test func oldClientsGetStreamsWithoutChunks() async throws {
        try await withGateway { port in
            for connection in ["", "Connection: keep-alive\r\n"] {
                let socket = try connect(port, "GET /watch HTTP/1.0\r\n\(connection)\r\n")
                let answer = try HTTPExchange(await socket.receive(until: "id: 0\n\n"))
                #expect(answer.text.hasPrefix("retry: "), "\(answer.text)")
                #expect(!answer.headers.contains("transfer-encoding") && answer.headers.contains("connection: close"))
            }
        }
    }

    @Test(arguments: [
        "Connection: close", "connection: Close", "Connection: keep-alive, CLOSE",
        "Connection: close, TE\r\nTE: trailers",
        "Connection: keep-alive\r\nConnection: close",
        // What follows would be taken for the other protocol.
        "Connection: Upgrade, HTTP2-Settings\r\nUpgrade: h2c\r\nHTTP2-Settings: AAMAAABkAAQCAAAAAAIAAAAA",
    ])
    func theLastRequestIsKnownHoweverItIsWritten(headers: String) async throws {
        try await withGateway { port in
            let request = "GET /nope HTTP/1.1\r\nHost: localhost\r\n\(headers)\r\n\r\n"
            // A second request behind the last one is none.
            let socket = try connect(port, request + request)
            let text = await socket.receive()
            #expect(socket.isAtEnd, "the connection stays open")
            #expect(text.split(separator: "HTTP/1.1 404").count == 1, "\(text)")
            #expect(try HTTPExchange(text).headers.contains("connection: close"))
        }
    }

    @Test func aBodyIsAskedForWhenItIsWanted() async throws {
        try await withGateway { port in
            func head(_ more: String) -> String {
                "PUT /kv/a HTTP/1.1\r\nHost: localhost\r\nExpect: 100-Continue\r\n\(more)\r\n"
            }
            let socket = try connect(port, head("\(Self.json)Content-Length: 11\r\n"))
            #expect(await socket.receive(until: "\r\n\r\n") == "HTTP/1.1 100 Continue\r\n\r\n")
            socket.send("{\"value\":1}")
            // No cluster answers this gateway.
            #expect(try HTTPExchange(await socket.receive(until: "\r\n\r\n")).status == "503")
            // What is refused by its head alone is refused at once; the body may never come, so the connection ends.
            for (more, status) in [
                ("Content-Type: text/plain\r\nContent-Length: 11\r\n", "415"),
                ("\(Self.json)Content-Length: 99999999\r\n", "413"),
            ] {
                let refused = try connect(port, head(more))
                let answer = try HTTPExchange(await refused.receive())
                #expect(answer.status == status && answer.headers.contains("connection: close"), "\(answer.headers)")
                #expect(refused.isAtEnd)
            }
            // An old client does not know the question.
            let old = try connect(
                port,
                "PUT /kv/a HTTP/1.0\r\nExpect: 100-continue\r\n\(Self.json)Content-Length: 11\r\n\r\n{\"value\":1}")
            #expect(try HTTPExchange(await old.receive()).status == "503")
        }
    }

    @Test func aClientThatIsStillSendingGetsItsAnswer() async throws {
        try await withGateway { port in
            let count = 9 << 20
            let socket = try connect(
                port, "PUT /kv/a HTTP/1.1\r\nHost: localhost\r\n\(Self.json)Content-Length: \(count)\r\n\r\n")
            // Sends all of it before it reads: more than the buffers of both sides hold.
            for _ in 0..<(count >> 16) { socket.send([UInt8](repeating: 0x20, count: 1 << 16)) }
            let answer = try HTTPExchange(await socket.receive())
            #expect(answer.status == "413" && answer.code == "body_too_large")
        }
    }

    @Test func aShortBodyThatNobodyWantsDoesNotEndTheConnection() async throws {
        try await withGateway { port in
            let socket = try connect(port, "PUT /nope HTTP/1.1\r\nHost: localhost\r\nContent-Length: 3\r\n\r\n")
            let first = try HTTPExchange(await socket.receive(until: "path_not_found\"}"))
            #expect(first.status == "404" && !first.headers.contains("connection: close"))
            socket.send("abcGET /health HTTP/1.1\r\nHost: localhost\r\n\r\n")
            #expect(try HTTPExchange(await socket.receive(until: "\r\n\r\n")).status == "503")
        }
    }

    @Test func anAnswerToHEADIsItsHead() async throws {
        try await withGateway { port in
            let socket = try connect(port, "HEAD /watch HTTP/1.1\r\nHost: localhost\r\n\r\n")
            let head = await socket.receive(until: "\r\n\r\n")
            #expect(head.hasPrefix("HTTP/1.1 200 OK\r\n") && !head.lowercased().contains("content-length"), "\(head)")
            socket.send("HEAD /nope HTTP/1.1\r\nHost: localhost\r\n\r\n")
            let next = await socket.receive(until: "\r\n\r\n")
            #expect(next.hasPrefix("HTTP/1.1 404 Not Found\r\n"), "\(next)")
        }
    }

    @Test func whatIsNoRequestIsAnswered() async throws {
        try await withGateway { port in
            let headers = String(repeating: "X-Long: \(String(repeating: "x", count: 1_000))\r\n", count: 100)
            for (text, status, code) in [
                ("nonsense\r\n\r\n", "400", "malformed_request"),
                ("GET / HTTP/1.1\r\nHost: localhost\r\nContent-Length: x\r\n\r\n", "400", "malformed_request"),
                ("GET / HTTP/9.9\r\n\r\n", "505", "unsupported_version"),
                ("GET / HTTP/1.1\r\nHost: localhost\r\n\(headers)\r\n", "431", "headers_too_large"),
            ] {
                let answer = try HTTPExchange(await connect(port, text).receive())
                #expect(answer.status == status && answer.code == code, "\(text.prefix(40)): \(answer.text)")
                #expect(answer.headers.contains("content-type: application/problem+json"))
            }
        }
    }

    @Test(arguments: ["", "Host: a\r\nHost: a\r\n"])
    func aRequestSaysForWhomItIsOnce(hosts: String) async throws {
        try await withGateway { port in
            let answer = try HTTPExchange(await connect(port, "GET /health HTTP/1.1\r\n\(hosts)\r\n").receive())
            #expect(answer.status == "400" && answer.code == "malformed_request", "\(answer.text)")
            #expect(answer.text.contains("Host"))
        }
    }

    @Test func aTargetAndItsHostHeaderNameTheSameHost() async throws {
        try await withGateway { port in
            for (host, isRefused) in [("localhost", false), ("b", true)] {
                let request = "GET http://localhost/health HTTP/1.1\r\nHost: \(host)\r\nConnection: close\r\n\r\n"
                let answer = try HTTPExchange(await connect(port, request).receive())
                #expect((answer.status == "400") == isRefused, "\(answer.text)")
            }
        }
    }

    @Test(arguments: [
        "GET http://localhost/session": "200", "GET http://localhost/kv?limit=0": "422", "GET http://localhost": "302",
        "GET http://elsewhere.example/session": "403", "CONNECT localhost:1": "405", "GET *health": "400",
        "GET *": "400", "OPTIONS *health": "400", "OPTIONS *": "204",
    ])
    func aTargetWithAHostIsRoutedByItsPath(line: String, status: String) async throws {
        try await withGateway { port in
            let answer = try HTTPExchange(await connect(port, "\(line) HTTP/1.0\r\n\r\n").receive())
            #expect(answer.status == status, "\(answer.text)")
        }
    }

    @Test func chunksAreMoreThanTheirExtensions() async throws {
        try await withGateway { port in
            func status(_ chunk: String) async throws -> String {
                let request =
                    "PUT /kv/x HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nConnection: close\r\nTransfer-Encoding: chunked\r\n\r\n"
                return try HTTPExchange(await connect(port, request + chunk).receive()).status
            }
            let value = "\"" + String(repeating: "x", count: 20_000) + "\"}"
            // Each byte in a chunk of its own is allowed.
            let bytes = "a\r\n{\"value\": \r\n" + value.map { "1\r\n\($0)\r\n" }.joined() + "0\r\n\r\n"
            let allowed = try await status(bytes)
            #expect(allowed != "400")
            let padded = "b;" + String(repeating: "x", count: 200_000) + "\r\n{\"value\":1}\r\n0\r\n\r\n"
            let refused = try await status(padded)
            #expect(refused == "400")
        }
    }

    @Test func theEndOfABodyIsClearToEverybodyOnTheWay() async throws {
        try await withGateway { port in
            for (version, encoding, status) in [("1.0", "chunked", "400"), ("1.1", "gzip, chunked", "501")] {
                let answer = try HTTPExchange(
                    await connect(
                        port,
                        "GET /health HTTP/\(version)\r\nHost: a\r\nTransfer-Encoding: \(encoding)\r\n\r\n0\r\n\r\n"
                    ).receive())
                #expect(answer.status == status, "\(answer.text)")
            }
        }
    }

    @Test func whoTakesTooLongOverARequestIsSentAway() async throws {
        try await withGateway({
            $0.trustsHost = true
            $0.limits.headMs = 300
            $0.limits.bodyMs = 300
        }) { port in
            // A client that waits between its requests does nothing wrong.
            let patient = try connect(port, "GET /nope HTTP/1.1\r\nHost: localhost\r\n\r\n")
            #expect(await patient.receive(until: "path_not_found\"}").contains("404"))
            let slow = try connect(port, "GET /nope HTTP/1.1\r\nHo")
            let answer = try HTTPExchange(await slow.receive())
            #expect(answer.status == "408" && answer.code == "request_too_slow" && slow.isAtEnd, "\(answer.text)")
            for call in ["POST /login", "PUT /kv/a"] {
                let stuck = try connect(
                    port, "\(call) HTTP/1.1\r\nHost: localhost\r\n\(Self.json)Content-Length: 11\r\n\r\n{\"val")
                let answer = try HTTPExchange(await stuck.receive())
                #expect(answer.status == "408" && answer.code == "request_too_slow" && stuck.isAtEnd, "\(answer.text)")
            }
            patient.send("GET /nope HTTP/1.1\r\nHost: localhost\r\n\r\n")
            #expect(await patient.receive(until: "path_not_found\"}").contains("404"))
        }
    }

    /// Calls of single keys take a shorter way through the gateway than all others; nobody must see which.
    @Test func requestsSentAtOnceAreAnsweredInTheirOrder() async throws {
        try await withGateway({ $0.trustsHost = true }) { port in
            let value = "{\"value\":1}"
            let socket = try connect(port, "")
            var expected: [String] = []
            var text = ""
            for number in 0..<60 {
                let id = "r\(number)"
                expected.append(id)
                let request =
                    switch number % 4 {
                    case 0: "GET /kv/a HTTP/1.1\r\nHost: localhost\r\nX-Request-Id: \(id)\r\n\r\n"
                    case 1: "GET /nope HTTP/1.1\r\nHost: localhost\r\nX-Request-Id: \(id)\r\n\r\n"
                    case 2:
                        "PUT /kv/a HTTP/1.1\r\nHost: localhost\r\nX-Request-Id: \(id)\r\n\(Self.json)"
                            + "Content-Length: \(value.utf8.count)\r\n\r\n\(value)"
                    default: "GET /kv/a?consistency=none HTTP/1.1\r\nHost: localhost\r\nX-Request-Id: \(id)\r\n\r\n"
                    }
                text += request
            }
            socket.send(
                text
                    + "GET /kv/a HTTP/1.1\r\nHost: localhost\r\nX-Request-Id: last\r\nConnection: close\r\n\r\n")
            expected.append("last")
            let answers = await socket.receive()
            #expect(socket.isAtEnd)
            let ids = answers.split(separator: "\r\n").compactMap { line in
                line.lowercased().hasPrefix("x-request-id: ") ? String(line.dropFirst("x-request-id: ".count)) : nil
            }
            #expect(ids == expected)
            #expect(answers.split(separator: "HTTP/1.1 422").count - 1 == 15, "a word that is none is refused")
        }
    }

    @Test func whatIsNoRequestIsAnsweredInItsTurn() async throws {
        try await withGateway({ $0.trustsHost = true }) { port in
            let request = "GET /kv/a HTTP/1.1\r\nHost: localhost\r\n\r\n"
            for nonsense in ["nonsense\r\n\r\n", "GET /kv/a HTTP/1.1\r\n\r\n"] {
                let text = await (try connect(port, request + nonsense)).receive()
                let statuses = text.split(separator: "HTTP/1.1 ").compactMap { Int($0.prefix(3)) }
                #expect(statuses == [503, 400], "\(text)")
            }
        }
    }

    @Test func aConnectionThatNobodyUsesEnds() async throws {
        try await withGateway({
            $0.trustsHost = true
            $0.limits.idleMs = 1_000
        }) { port in
            let unused = try connect(port, "")
            let used = try connect(port, "")
            // Each answer takes a part of the time; together they take longer than all of it.
            for _ in 0..<8 {
                used.send("GET /kv/a HTTP/1.1\r\nHost: localhost\r\n\r\n")
                #expect(try HTTPExchange(await used.receive(until: "unreachable\"}")).status == "503")
            }
            #expect(await unused.receive().isEmpty && unused.isAtEnd)
            #expect(await used.receive().isEmpty && used.isAtEnd)
        }
    }
}
