import Testing

@testable import ApplicationKit

@Suite struct WebhookTests {
    /// Sun, 06 Nov 1994 08:49:37 GMT.
    private static let nowMs: Int64 = 784_111_777_000

    private func decide(
        _ response: WebhookPolicy.Response, from url: String = "https://a.example/x/y?k=1", redirects: Int = 0
    ) throws -> WebhookPolicy.Decision {
        WebhookPolicy().decide(response, from: try #require(WebhookURL(url)), redirects: redirects, nowMs: Self.nowMs)
    }

    private func retry(_ response: WebhookPolicy.Response) throws -> DeliveryFailure.Retry? {
        guard case .failed(let failure) = try decide(response) else { return nil }
        return failure.retry
    }

    @Test func `a failing receiver gets few attempts, however many partitions retry`() {
        var pace = DeliveryPace()
        var seconds: [UInt64] = []
        for second: UInt64 in 0..<3_600 {
            for partition: UInt32 in 0..<8 where pace.takeTurn(nowMs: second * 1_000) {
                seconds.append(second)
                _ = pace.recordFailure(partition: partition, offset: 0, retry: .after(ms: 0), nowMs: second * 1_000)
            }
        }
        #expect((20..<45).contains(seconds.count))
        #expect(seconds[seconds.count - 1] - seconds[seconds.count - 2] == 300)
        let attempts = pace.recordFailure(partition: 0, offset: 0, retry: .after(ms: 0), nowMs: 86_400_000)
        #expect(attempts == seconds.count + 1)
    }

    @Test func `credentials go only to their origin, and excepted hosts bypass the proxy`() throws {
        var access = WebhookAccess()
        try access.setCredentials("https://a.example=Basic YTpi==")
        try access.setProxy("http://proxy.example:3128", except: "a.example")
        let urls = ["https://A.example/x", "http://in.a.example", "https://ba.example"].compactMap { WebhookURL($0) }
        #expect(urls.map { access.authorization(for: $0) } == ["Basic YTpi==", nil, nil])
        #expect(urls.map { access.proxy(for: $0)?.port } == [nil, nil, 3_128])
    }

    @Test func addressesOfWebhooksAreReadOrRefused() throws {
        let plain = try #require(WebhookURL("http://10.0.0.5:8080/a?b=c"))
        #expect(plain.host == "10.0.0.5" && plain.port == 8_080 && plain.path == "/a?b=c" && !plain.isSecure)
        let secure = try #require(WebhookURL("https://example.org"))
        #expect(secure.port == 443 && secure.path == "/" && secure.isSecure)
        let six = try #require(WebhookURL("https://[::1]:8443/hook/s3cret#top"))
        #expect(six.host == "::1" && six.port == 8_443 && six.path == "/hook/s3cret")
        #expect("\(six)" == "https://[::1]:8443/…")
        #expect(WebhookURL("http://a/b%20|?c[]=%20")?.path == "/b%20|?c[]=%20")
        #expect([plain, secure, six].map(\.serverName) == [nil, "example.org", nil])
        for text in [
            "http://[::1", "http://[::1]80", "http://[]/", "", "example.org", "ftp://x", "https://", "http://a:b/",
            "http://a:70000", "http://me@x/", "http://a b/", "http://a:/", "http://a:0/", "http://a%0Ab/",
            "http://a:99999999999999999999/",
        ] {
            #expect(WebhookURL(text) == nil, "\(text)")
        }
    }

    /// The code was made by `printf '12.{"a":1}' | openssl dgst -sha256 -hmac key`.
    @Test func aSignatureIsWhatOthersWorkOut() {
        let signature = WebhookRequest(body: Array(#"{"a":1}"#.utf8)).signature(secret: "key", atSeconds: 12)
        #expect(signature == "t=12,v1=7212380e67628554ba59ab20028b53b99d4c7716394eface6e2635bfa1665878")
        let both = WebhookRequest(body: Array(#"{"a":1}"#.utf8)).signature(
            secret: "key", further: ["next"], atSeconds: 12)
        #expect(
            both == "t=12,v1=ed9cf629e067fedd8ec3fe146e62f923ee1224736fd4a001da59926490ecc817\(signature.dropFirst(4))")
    }

    @Test func onlyARefusedBodyIsNotRetried() throws {
        for status in [200, 202, 204] { #expect(try decide(.init(status: status)) == .delivered) }
        for status in [400, 413, 415, 422] { #expect(try retry(.init(status: status)) == .never) }
        for status in [301, 302, 303, 401, 404, 429, 500] {
            #expect(try retry(.init(status: status, location: "/z")) == .after(ms: 0))
        }
        #expect(try decide(.init(status: 404)) == .failed(DeliveryFailure("it answered 404 Not Found")))
    }

    @Test func retryAfterIsSecondsOrADateAndIsBounded() throws {
        let pauses: [String: UInt64] = [
            "7": 7_000, "18446744073709551615": 120_000, "-3": 0, "soon": 0, "Sun, 06 Nov 1994 08:50:07 GMT": 30_000,
            "Sunday, 06-Nov-94 08:50:07 GMT": 30_000, "Sun Nov  6 08:50:07 1994": 30_000,
            "Sun, 06 Nov 1994 08:00:00 GMT": 0, "Fri, 31 Dec 9999 23:59:59 GMT": 120_000,
            "Thu, 31 Nov 1994 08:50:07 GMT": 0,
        ]
        for (text, ms) in pauses {
            #expect(try retry(.init(status: 429, retryAfter: text)) == .after(ms: ms), "\(text)")
        }
        let slowClock = WebhookPolicy.Response(
            status: 503, retryAfter: "Sun, 06 Nov 1994 07:00:05 GMT", date: "Sun, 06 Nov 1994 07:00:00 GMT")
        #expect(try retry(slowClock) == .after(ms: 5_000))
    }

    @Test(arguments: [307, 308]) func redirectsAreBoundedAndKeepTLS(status: Int) throws {
        let targets = [
            "/z": "https://a.example/z", "z?q=a:b": "https://a.example/x/z?q=a:b", "?k=2": "https://a.example/x/y?k=2",
            "//b.example/z": "https://b.example/z", "HTTPS://b.example:8443/Z": "https://b.example:8443/Z",
            "../z?c[]=%20": "https://a.example/z?c[]=%20",
        ]
        for (location, text) in targets {
            let target = try #require(WebhookURL(text))
            #expect(try decide(.init(status: status, location: location)) == .redirect(target))
        }
        for location in ["http://a.example/x", "ftp://a.example/", "", "/a b", nil] {
            #expect(try retry(.init(status: status, location: location)) == .after(ms: 0))
        }
        let upgrade = WebhookPolicy.Response(status: status, location: "https://a.example/")
        let secure = try #require(WebhookURL("https://a.example/"))
        #expect(try decide(upgrade, from: "http://a.example/", redirects: 4) == .redirect(secure))
        #expect(try decide(upgrade, redirects: 5) == .failed(DeliveryFailure("it redirected more than 5 times")))
    }
}
