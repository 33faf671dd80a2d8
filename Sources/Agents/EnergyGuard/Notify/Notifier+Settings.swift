import ApplicationKit
import Logging
import Settings
import StormoClient

extension Notifier {
    /// A URL of a Teams workflow has about 300 bytes.
    private static let listBytesMax = 16_384

    private static let secretList = Setting.text(
        .energy, "destinations", channels: .secret, bytesMax: listBytesMax,
        "Where alerts are sent, separated by commas: slack+URL, teams+URL, ntfy+URL, alertmanager+URL, mailto:ADDRESS, or a plain URL, "
            + "which gets each alert as JSON.")
    private static let openList = Setting.text(
        .energy, "webhooks", bytesMax: listBytesMax,
        "Further destinations of alerts, written as in energy.destinations. This setting is not hidden, so use it only for URLs that "
            + "hold no secret.")
    private static let webhooks = WebhookSettings(.energy, name: "webhook")
    private static let sendmail = Setting.path(
        .energy, "sendmail", "The program that sends alerts as e-mails. Default: sendmail in PATH or in /usr/sbin.")
    private static let mailFrom = Setting<MailAddress>(
        .energy, "mail-from", type: "text", allowed: "an e-mail address", default: nil,
        "The sender of alerts that are sent as e-mails. Default: the one that sendmail chooses."
    ) { text throws(ValueProblem) in
        guard let address = MailAddress(text[...]) else {
            throw ValueProblem(expected: "an address such as energy@example.org")
        }
        return address
    }
    private static let resend = Setting.duration(
        .energy, "alertmanager-resend", default: "1m", in: 1_000...UInt64(AlertmanagerAlert.firingLifetimeMs / 4),
        "How often all firing alerts are sent to an Alertmanager again, so that it keeps them.")

    static let settings =
        [secretList.definition, openList.definition] + webhooks.definitions
        + [sendmail.definition, mailFrom.definition, resend.definition]

    /// Returns nil if the settings name no destination.
    init?(_ settings: ResolvedSettings, store: EnergyStore, client: StormoClient, logger: Logger)
        throws(ConfigurationError)
    {
        var destinations: [Destination] = []
        for setting in [Self.secretList, Self.openList] {
            let text = try settings.optional(setting) ?? ""
            do throws(ValueProblem) {
                for found in try Destination.list(text) where !destinations.contains(found) {
                    destinations.append(found)
                }
            } catch {
                throw .refused("\(setting.definition.key): expected \(error.expected)")
            }
        }
        guard !destinations.isEmpty else { return nil }
        let transports = Transports(
            webhooks: try Self.webhooks.client(settings),
            sendmail: Sendmail(path: try settings.optional(Self.sendmail)),
            mailSender: try settings.optional(Self.mailFrom))
        self.init(
            store: store, client: client,
            destinations: destinations,
            transports: transports, resendMs: try settings.value(Self.resend), logger: logger)
    }
}
