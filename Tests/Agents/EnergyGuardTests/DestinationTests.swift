import ApplicationKit
import Foundation
import JSON
import Settings
import Testing
import Wire

@testable import EnergyGuard
@testable import EnergyGuardRules

/// 2024-05-19T11:03:12Z, a Sunday.
private let startMs = EngineProbe.start
private let rome = CivilZone(name: "Europe/Rome", utcOffsetMinutes: 120)

private func alert(
    _ type: AlertType = .voltUnder, _ severity: AlertSeverity = .critical, revision: Int = 1
) -> AlertDocument {
    var alert = Alert(piano: 3, type: type, value: 150, threshold: 207.5, severity: severity, timestampMs: startMs)
    alert.revision = revision
    return AlertDocument(alert)
}

private func message(named name: String?, _ alert: AlertDocument = alert()) -> AlertMessage {
    AlertMessage(alert, floorName: name, zone: rome)
}

@Suite struct DestinationTests {
    @Test func eachEntryHasItsFormatAndHidesItsSecret() throws {
        let found = try Destination.list(
            "https://a.example/s3cret?to=a+b, slack+https://a.example/s3cret,teams+https://a.example:443/w?sig=s3cret,"
                + "ntfy+http://a.example/s3cret,alertmanager+http://a.example:9093,mailto:desk+energy@example.org")
        #expect(found.map(\.format) == Destination.Format.allCases)
        #expect(Set(found.map(\.id)).count == 6 && !found.contains { "\($0)".contains("s3cret") })
    }

    /// The digits are the first of `printf https://example.org/alerts | sha256sum`.
    @Test func aPlainURLKeepsItsConsumerGroup() throws {
        #expect(try Destination("https://example.org/alerts").consumerGroup == "energyguard-webhook-2f41f60ea819")
    }

    @Test func theAPIPathOfAlertmanagerIsOptional() throws {
        let paths = ["": "/api/v2/alerts", "/am/?k=1": "/am/api/v2/alerts?k=1", "/api/v2/alerts": "/api/v2/alerts"]
        for (given, path) in paths {
            let url = try #require(WebhookURL("http://a.example" + path))
            #expect(try Destination("alertmanager+http://a.example" + given).target == .alertmanager(url))
        }
    }

    @Test(arguments: [
        "slak+https://a.example/s3cret", "slack+a.example/s3cret", "https://me:s3cret@a.example/", "s3cret@example.org",
        "mailto:", "mailto:-oQ/s3cret", "mailto:|s3cret", "mailto:/s3cret",
        "mailto:a@example.org\nBcc: s3cret@example.org",
        "mailto:a@example.org?bcc=s3cret", "mailto:a s3cret@example.org",
    ])
    func aBadEntryIsNamedByItsPlace(entry: String) throws {
        let problem = try #require(throws: ValueProblem.self) { try Destination.list("mailto:root," + entry) }
        #expect(problem.expected.hasSuffix("(entry 2)") && !problem.expected.contains("s3cret"))
    }

    @Test func theStoredFormsAreReadAndLaterOnesRecognized() throws {
        let listed = #"{"address":"root","format":"email","id":"0a","position":1,"version":1}"#
        let test = #"{"at":"2026-03-02T08:30:00.000Z","detail":"it answered 404","state":"failed","version":1}"#
        for (version, isKnown) in [(":1}", true), (":2}", false)] {
            let destination = try? ListedDestination.decode(
                Array(listed.replacing(":1}", with: version).utf8), at: Key("d"))
            let result = try? DestinationTest.decode(Array(test.replacing(":1}", with: version).utf8), at: Key("t"))
            #expect(destination?.format == (isKnown ? .email : nil) && result?.state == (isKnown ? .failed : nil))
        }
    }
}

@Suite struct AlertMessageTests {
    @Test func aMessageHasNameValueLimitAndLocalTime() {
        var sag = alert()
        sag.phases = [.l2]
        #expect(message(named: "Kitchen", sag).title == "[Critical] Kitchen (floor 3): voltage too low on L2")
        #expect(
            message(named: nil, sag).lines == [
                "The voltage fell to 150 V; the lower limit is 207.5 V.",
                "It began on Sun 19 May 2024, 13:03 (Europe/Rome).",
            ])
        let ended = message(named: nil, alert(.kwOver).resolved(atMs: startMs + 12 * 3_600_000))
        #expect(ended.title == "[Resolved] Floor 3: power too high")
        #expect(
            ended.lines == [
                "The power reached 150 kW; the limit is 207.5 kW.",
                "It lasted from Sun 19 May 2024, 13:03 to Mon 20 May 2024, 01:03 (Europe/Rome).",
            ])
    }

    @Test func everyTypeHasItsOwnWords() {
        #expect(Set(AlertType.allCases.map { message(named: nil, alert($0)).title }).count == AlertType.allCases.count)
        #expect(message(named: nil, alert(.noData)).lines[0] == "The meter sent no reading for at least 2 minutes.")
    }

    @Test func slackGetsEscapedTextAndAHeaderWithinItsLimit() throws {
        let request = WebhookRequest.slack(message(named: "<!channel>" + String(repeating: "&", count: 90)))
        let body = try JSONValue(input: request.body)
        guard case .array(let blocks)? = body["blocks"], case .string(let header)? = blocks.first?["text"]?["text"]
        else {
            Issue.record("there is no header block")
            return
        }
        #expect(
            header.hasPrefix("[Critical] &lt;!channel&gt;&amp;") && header.hasSuffix("&amp;…") && header.count <= 150)
        #expect(!request.body.contains(UInt8(ascii: "<")))
    }

    @Test func aNameCannotAddHeaders() throws {
        let forged = message(named: "A\r\nBcc: b@example.org\n\n.\n")
        let recipient = try #require(MailAddress("a@example.org"))
        let lines = MailMessage(forged, to: recipient, from: nil, nowMs: startMs, zone: rome).text.split(
            separator: "\n")
        #expect(
            !lines.contains { $0.hasPrefix("Bcc") || $0 == "." }
                && lines.contains("Date: Sun, 19 May 2024 13:03:12 +0200"))
        #expect(WebhookRequest.ntfy(forged).headers.values.allSatisfy { $0.utf8.allSatisfy { $0 >= 0x20 } })
    }

    @Test func encodedWordsAreShortAndHoldWholeCharacters() throws {
        for text in [String(repeating: "Küche 厨房 🍳 ", count: 9), "=?UTF-8?B?QQ==?="] {
            let words = EncodedWords.encode(text)
            let parts = try words.map { word in
                let bytes = try #require(Data(base64Encoded: String(word.dropFirst(10).dropLast(2))))
                return try #require(String(data: bytes, encoding: .utf8))
            }
            #expect(parts.joined() == text && words.allSatisfy { ("Subject: " + $0).count <= 76 })
        }
    }
}

@Suite struct AlertmanagerTests {
    private var ledger = AlertmanagerLedger()

    private mutating func post(_ updates: [AlertDocument]) -> [String] {
        ledger.recordPosted(updates)
        return updates.map { "\($0.severity.rawValue) \($0.state?.rawValue ?? "moment")" }
    }

    private mutating func event(_ alert: AlertDocument) -> [String] { post(ledger.updates(for: alert, nowMs: startMs)) }

    private mutating func resend(_ stored: AlertDocument...) -> [String] {
        let updates = ledger.reconcile(with: stored, nowMs: startMs)
        return post(updates)
    }

    @Test mutating func anEscalationResolvesTheEarlierSeverity() {
        let (warning, critical) = (alert(.kwOver, .warning), alert(.kwOver, .critical, revision: 2))
        #expect(event(warning) == ["warning firing"])
        #expect(resend(critical) == ["warning resolved", "critical firing"])
        #expect(event(warning) == [] && resend(warning) == [])
        #expect(event(critical.resolved(atMs: startMs)) == ["critical resolved"])
        #expect(resend(critical.resolved(atMs: startMs)) == [])
    }

    @Test mutating func changesWithoutAnEventAreFoundInTheStore() {
        var silenced = alert(.ampOver)
        silenced.isSilenced = true
        #expect(resend(alert(), silenced) == ["critical firing"])
        #expect(resend(alert().resolved(atMs: startMs)) == ["critical resolved"])
        #expect(event(alert(.kwOver)) == ["critical firing"])
        #expect(resend() == [])
        #expect(resend(alert(.kwOver).resolved(atMs: startMs)) == ["critical resolved"])
        #expect(event(alert(.ampOver)) == ["critical firing"])
        #expect(resend() == [] && resend() == [] && resend(alert(.ampOver).resolved(atMs: startMs)) == [])
    }

    @Test func timesAreInOrderEvenIfTheMetersClockIsAhead() {
        let nowMs = startMs - 60_000
        let firing = AlertmanagerAlert(alert(), message: message(named: nil), nowMs: nowMs)
        let ended = AlertmanagerAlert(alert().resolved(atMs: startMs), message: message(named: "New"), nowMs: nowMs)
        #expect(firing.startsAt == "2024-05-19T11:02:12.000Z" && firing.endsAt == "2024-05-19T12:02:12.000Z")
        #expect(ended.endsAt == firing.startsAt && ended.labels == firing.labels)
    }
}

@Suite struct SendmailTests {
    /// Sends a test through a shell script that stands in for sendmail, and returns the failure and what the script wrote to `$0.out`.
    private func send(script: String, timeoutMs: UInt64 = 60_000) async throws -> (
        failure: DeliveryFailure?, out: String?
    ) {
        let path = FileManager.default.temporaryDirectory.path + "/sendmail-\(UUID())"
        try "#!/bin/sh\n\(script)\n".write(toFile: path, atomically: true, encoding: .utf8)
        try FileManager.default.setAttributes([.posixPermissions: 0o700], ofItemAtPath: path)
        defer { for file in [path, path + ".out"] { try? FileManager.default.removeItem(atPath: file) } }
        var failure: DeliveryFailure?
        do { try await Sendmail(path: path, timeoutMs: timeoutMs).send(mail()) } catch let error as DeliveryFailure {
            failure = error
        }
        return (failure, try? String(contentsOfFile: path + ".out", encoding: .utf8))
    }

    private func mail() throws -> MailMessage {
        let recipient = try #require(MailAddress("o'neil@example.org"))
        return MailMessage(
            message(named: "Küche $(id)"), to: recipient, from: MailAddress("energy@example.org"), nowMs: startMs,
            zone: rome)
    }

    @Test func theProgramGetsTheAddressesAsArgumentsAndTheMessageAsInput() async throws {
        let (failure, out) = try await send(script: #"{ printf '%s|' "$@"; cat; } > "$0.out""#)
        #expect(try failure == nil && out == "-i|-f|energy@example.org|--|o'neil@example.org|" + mail().text)
    }

    @Test func aFailureHasTheProgramsWordsWithinABound() async throws {
        let busy = try await send(script: "echo 'relay is down' >&2; exit 75").failure
        #expect(busy == DeliveryFailure("sendmail ended with exit code 75: relay is down"))
        let refused = try #require(try await send(script: "yes | head -c 200000; exit 65").failure)
        #expect(refused.retry == .after(ms: 0) && refused.description.count < 400)
    }

    @Test func aProgramThatHangsOrIsMissingIsAFailure() async throws {
        let hanging = try await send(script: "sleep 600", timeoutMs: 50).failure
        #expect(hanging == DeliveryFailure("sendmail did not end within 50 ms"))
        await #expect(throws: DeliveryFailure("/nonexistent/sendmail cannot be started: No such file or directory")) {
            try await Sendmail(path: "/nonexistent/sendmail").send(mail())
        }
    }
}
