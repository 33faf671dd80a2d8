package import Settings

/// The settings from which an application makes its ``WebhookClient``.
package struct WebhookSettings: Sendable {
    /// The key of the signatures.
    package let secret: Setting<String>
    private let authorities: Setting<String>

    /// Defines `NAME-secret` and `NAME-ca`. `stormo up` offers a flag only if no other application has one of its name.
    package init(_ section: SettingSection, name: String) {
        secret = .text(
            section, "\(name)-secret", channels: .secret,
            "Key of the signature in the header Stormo-Signature of webhook requests.")
        authorities = .path(
            section, "\(name)-ca",
            "File with certificate authorities (PEM) that webhooks are verified with, beside those of the system.")
    }

    /// In the order of the reference.
    package var definitions: [SettingDefinition] { [secret.definition, authorities.definition] }

    /// Throws if the file of authorities cannot be read.
    package func client(_ settings: ResolvedSettings) throws(ConfigurationError) -> WebhookClient {
        let (key, path) = (try settings.optional(secret), try settings.optional(authorities))
        do {
            return try WebhookClient(secret: key, authoritiesPath: path, authoritiesFlag: authorities.definition.flag)
        } catch {
            throw .refused(
                "\(authorities.definition.key): expected certificates in PEM format in \(path ?? ""): \(error)")
        }
    }
}
