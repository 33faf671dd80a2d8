import JSON
import NIOCore
import NIOHTTP1
import StormoClient
import Testing
import Wire

@testable import Gateway
@testable import GatewayTestKit

/// Requests that repeat the headers of an earlier one skip the parser, and no client may notice.
@Suite(.serialized, .timeLimit(.minutes(2))) struct RepeatedRequestTests {
    private static let headers = "Host: localhost\r\nAuthorization: Bearer an-admin-token\r\n"

    private func buffer(_ text: String) -> ByteBuffer { ByteBuffer(string: text) }

    @Test func onlyThePathAndTheBodyMayDiffer() throws {
        func head(bodyBytes: Int) throws -> RequestHead {
            try RequestHead(.PUT, "/kv/a", ["Content-Length": "\(bodyBytes)"])
        }
        let end = " HTTP/1.1\r\nHost: a\r\nContent-Length: 3\r\n\r\n"
        let known = try #require(RepeatedRequest(try head(bodyBytes: 3), in: buffer("PUT /kv/a\(end)abc")))
        let next = try #require(known.next(in: buffer("PUT /kv/long%20er?x=1\(end)xyz")))
        #expect(next.head.target == "/kv/long%20er?x=1" && next.head.headers.host == "a")
        #expect(next.body.map { String(buffer: $0) } == "xyz")
        for other in [
            "GET /kv/b\(end)abc", "PUT /kv/b\(end)ab", "PUT /kv/b\(end)abcd", "PUT \(end)abc", "PUT kv/b\(end)abc",
            "PUT /kv/b c\(end)abc", "PUT /kv/b#c\(end)abc", "PUT /\(String(repeating: "b", count: 5_000))\(end)abc",
            "PUT /kv/b HTTP/1.0\r\nHost: a\r\nContent-Length: 3\r\n\r\nabc",
            "PUT /kv/b HTTP/1.1\r\nHost: b\r\nContent-Length: 3\r\n\r\nabc", "PUT /a HTTP/1.1\r\nX: y\(end)abc", "",
        ] {
            #expect(known.next(in: buffer(other)) == nil, "\(other)")
        }
        for (text, bodyBytes) in [
            ("PUT /kv/a\(end)abc", 2), ("PUT /kv/a\(end)abc", 400), ("PUT /kv/b\(end)abc", 3),
            ("PUT /kv/a HTTP/1.1\nHost: a\n\nabc", 3), ("PUT /kv/a HTTP/1.1\r\nHost: a\r\n\r\nX: b\r\n\r\n", 0),
        ] {
            #expect(RepeatedRequest(try head(bodyBytes: bodyBytes), in: buffer(text)) == nil, "\(text)")
        }
    }

    /// Requests arrive in whatever pieces the network makes of them.
    @Test(arguments: 0..<UInt64(6)) func howRequestsArriveMakesNoDifference(seed: UInt64) async throws {
        try await RealGateway.with { gateway in
            var random = SplitMix64(seed: seed)
            let socket = try #require(HTTPSocket(port: gateway.port))
            var answers = ""
            var expected: [String] = []
            var written: [Int] = []
            var unsent = ""
            for number in 0..<120 {
                let sentBefore = unsent
                let body = "{\"value\":\(number)}" + (Bool.random(using: &random) ? "" : "\r\n\r\n")
                let length = "Content-Type: application/json\r\nContent-Length: \(body.utf8.count)\r\n\r\n"
                let (text, status) =
                    switch Int.random(in: 0..<8, using: &random) {
                    case 0...2: ("GET /kv/k\(number) HTTP/1.1\r\n\(Self.headers)\r\n", 404)
                    case 3: ("GET /kv/k\(number)?consistency=one HTTP/1.1\r\n\(Self.headers)X-Other: 1\r\n\r\n", 404)
                    case 4: ("GET /kv/k\(number) HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer no\r\n\r\n", 401)
                    default: ("PUT /kv/k\(number) HTTP/1.1\r\n\(Self.headers)\(length)\(body)", 200)
                    }
                if status == 200 { written.append(number) }
                expected.append("\(status)")
                unsent = sentBefore + text
                guard Bool.random(using: &random) else { continue }
                // All but a part of the last one, whose rest comes when everything before it is answered.
                let cut = Int.random(in: 0..<text.utf8.count, using: &random)
                socket.send(Array(unsent.utf8.dropLast(cut)))
                unsent = String(decoding: text.utf8.suffix(cut), as: UTF8.self)
                let complete = expected.count - (cut == 0 ? 0 : 1)
                try await receive(complete, from: socket, into: &answers)
            }
            socket.send(unsent)
            try await receive(expected.count, from: socket, into: &answers)
            #expect(statuses(in: answers) == expected)
            for number in written {
                let stored = try await gateway.client.get(Key("k\(number)"))?.value
                #expect(stored.map { String(decoding: $0, as: UTF8.self) } == "\(number)")
            }
        }
    }

    /// Waits until the connection has given so many answers.
    private func receive(_ count: Int, from socket: HTTPSocket, into answers: inout String) async throws {
        while statuses(in: answers).count < count {
            let more = await socket.receive(until: "\r\n\r\n")
            try #require(!more.isEmpty, "no more after \(answers.suffix(600))")
            answers += more
        }
    }

    private func statuses(in text: String) -> [String] {
        text.split(separator: "HTTP/1.1 ").dropFirst(text.hasPrefix("HTTP/1.1 ") ? 0 : 1).map { String($0.prefix(3)) }
    }

    @Test func anAnswerIsTheSameOnEitherWay() async throws {
        try await RealGateway.with { gateway in
            try await gateway.client.put(Key("a"), Array("1".utf8))
            let socket = try #require(HTTPSocket(port: gateway.port))
            var answers: [HTTPExchange] = []
            for _ in 0..<3 {
                socket.send("GET /kv/a HTTP/1.1\r\n\(Self.headers)\r\n")
                answers.append(try HTTPExchange(await socket.receive(until: "\"}")))
            }
            func names(_ answer: HTTPExchange) -> [String] {
                answer.headers.split(separator: "\r\n").map { String($0.prefix { $0 != ":" }) }.sorted()
            }
            #expect(Set(answers.map(\.text)).count == 1 && Set(answers.map(names)).count == 1)
            #expect(answers.allSatisfy { $0.status == "200" && $0.headers.contains("content-length: ") })
        }
    }
}
