package import Settings

/// The settings from which an application makes its ``WebhookClient``.
package struct WebhookSettings: Sendable {
    /// The key of the signatures.
    package let secret: Setting<String>
    private let furtherSecrets: Setting<String>
    private let authorities: Setting<String>
    private let authorization: Setting<String>
    private let proxy: Setting<String>
    private let noProxy: Setting<String>

    /// Defines `NAME-secret`, `NAME-ca` and so on. `stormo up` offers a flag only if no other application has one of its name.
    package init(_ section: SettingSection, name: String) {
        secret = .text(
            section, "\(name)-secret", channels: .secret,
            "Key of the signature in the header Stormo-Signature of webhook requests.")
        furtherSecrets = .text(
            section, "\(name)-further-secrets", channels: .secret,
            "More keys, separated by commas, that each add a signature: one for each receiver, or the next key during a change."
        )
        authorities = .path(
            section, "\(name)-ca",
            "File with certificate authorities (PEM) that webhooks are verified with, beside those of the system.")
        authorization = .text(
            section, "\(name)-authorization", channels: .secret, bytesMax: 16_384,
            "Authorization headers of webhooks and of their proxy, separated by commas, as in https://HOST:PORT=Bearer TOKEN."
        )
        proxy = .text(
            section, "\(name)-proxy", "HTTP proxy through which webhooks are reached, as in http://HOST:3128.")
        noProxy = .text(
            section, "\(name)-no-proxy",
            "Hosts and domains of webhooks that are reached without the proxy, separated by commas.")
    }

    /// In the order of the reference.
    package var definitions: [SettingDefinition] {
        [secret, furtherSecrets, authorities, authorization, proxy, noProxy].map(\.definition)
    }

    /// In the order of their signatures.
    func signingKeys(_ settings: ResolvedSettings) throws(ConfigurationError) -> [String] {
        let further = (try settings.optional(furtherSecrets) ?? "").split(separator: ",").map { Text.trimmed($0) }
        return (further + [try settings.optional(secret) ?? ""]).filter { !$0.isEmpty }
    }

    /// Throws if a setting is malformed, or the file of authorities cannot be read.
    package func client(_ settings: ResolvedSettings) throws(ConfigurationError) -> WebhookClient {
        let (keys, path) = (try signingKeys(settings), try settings.optional(authorities))
        var access = WebhookAccess()
        let direct = try settings.optional(noProxy) ?? ""
        if let text = try settings.optional(proxy) {
            do { try access.setProxy(text, except: direct) } catch {
                throw .refused("\(proxy.definition.key): expected \(error.expected)")
            }
        }
        if let text = try settings.optional(authorization) {
            do { try access.setCredentials(text) } catch {
                throw .refused("\(authorization.definition.key): expected \(error.expected)")
            }
        }
        do {
            return try WebhookClient(
                secret: keys.last, furtherSecrets: keys.dropLast(), authoritiesPath: path,
                authoritiesFlag: authorities.definition.flag, access: access)
        } catch {
            throw .refused(
                "\(authorities.definition.key): expected certificates in PEM format in \(path ?? ""): \(error)")
        }
    }
}
