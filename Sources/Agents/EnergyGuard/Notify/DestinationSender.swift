import ApplicationKit
import EnergyGuardRules
import JSON
import StormoClient
import Synchronization

/// The means of delivery that all destinations share.
struct Transports: Sendable {
    let webhooks: WebhookClient
    let sendmail: Sendmail
    let mailSender: MailAddress?
}

/// Sends alerts and tests to one destination, in its format. Each function makes one attempt.
final class DestinationSender: Sendable {
    /// Alerts in one request to Alertmanager: about 100 KB.
    private static let batchMax = 200

    let destination: Destination
    private let transports: Transports
    private let store: EnergyStore
    private let ledger = Mutex(AlertmanagerLedger())
    private var zone: CivilZone { store.settings.rules.baseline.zone }

    init(destination: Destination, transports: Transports, store: EnergyStore) {
        self.destination = destination
        self.transports = transports
        self.store = store
    }

    /// Sends a record of the alerts topic. A plain URL gets its bytes as they are.
    func send(event: [UInt8]) async throws {
        if case .json(let url) = destination.target {
            return try await transports.webhooks.post(WebhookRequest(body: event), to: url)
        }
        let alert: AlertDocument
        do throws(EnergyInputError) { alert = try AlertDocument(stored: JSONValue(input: event)) } catch {
            throw DeliveryFailure("the record is not an alert: \(error)", retry: .never)
        }
        if case .alertmanager(let url) = destination.target {
            return try await post(ledger.withLock { $0.updates(for: alert, nowMs: EnergyTime.nowMs()) }, to: url)
        }
        for message in try await messages(of: [alert]) { try await send(message) }
    }

    func sendTest() async throws {
        try await send(AlertMessage(testAtMs: EnergyTime.nowMs(), zone: zone))
    }

    /// Posts the firing alerts to an Alertmanager again, so that they neither expire nor are lost when it restarts.
    func resendFiringAlerts() async throws {
        guard case .alertmanager(let url) = destination.target else { return }
        let stored = try await store.newestAlerts()
        try await post(ledger.withLock { $0.reconcile(with: stored, nowMs: EnergyTime.nowMs()) }, to: url)
    }

    /// The two formats for programs get a message without an alert only as a test.
    private func send(_ message: AlertMessage) async throws {
        let (webhooks, nowMs) = (transports.webhooks, EnergyTime.nowMs())
        switch destination.target {
        case .slack(let url): try await webhooks.post(.slack(message), to: url)
        case .teams(let url): try await webhooks.post(.teams(message), to: url)
        case .ntfy(let url): try await webhooks.post(.ntfy(message), to: url)
        case .email(let address):
            try await transports.sendmail.send(
                MailMessage(message, to: address, from: transports.mailSender, nowMs: nowMs, zone: zone))
        case .alertmanager(let url):
            let body = StoredJSON.encode([AlertmanagerAlert(test: message, nowMs: nowMs)])
            try await webhooks.post(WebhookRequest(body: body), to: url)
        case .json(let url):
            let request = WebhookRequest.object { json in
                json.member("id", "test:\(nowMs)")
                json.member("type", "test")
                json.member("severity", AlertSeverity.info.rawValue)
                json.member("timestamp", EnergyTime.text(nowMs))
                json.member("message", message.title)
            }
            try await webhooks.post(request, to: url)
        }
    }

    private func post(_ updates: [AlertDocument], to alertmanager: WebhookURL) async throws {
        for start in stride(from: 0, to: updates.count, by: Self.batchMax) {
            let batch = Array(updates[start...].prefix(Self.batchMax))
            let messages = try await messages(of: batch)
            let alerts = zip(batch, messages).map { AlertmanagerAlert($0, message: $1, nowMs: EnergyTime.nowMs()) }
            try await transports.webhooks.post(WebhookRequest(body: StoredJSON.encode(alerts)), to: alertmanager)
            ledger.withLock { $0.recordPosted(batch) }
        }
    }

    private func messages(of alerts: [AlertDocument]) async throws(ClientError) -> [AlertMessage] {
        let floors = try await store.floors(numbers: Array(Set(alerts.map(\.piano))))
        let names = Dictionary(uniqueKeysWithValues: floors.map { ($0.piano, $0.document.name) }).compactMapValues(
            \.self)
        return alerts.map { AlertMessage($0, floorName: names[$0.piano], zone: zone) }
    }
}
