import ApplicationKit
import ArgumentParser
import CommandKit
import Gateway
import Logging
import Settings
import Synchronization
import Wire
import WireTransport

/// `stormo gateway`: the cluster as HTTP.
struct GatewayCommand: AsyncParsableCommand, ServiceCommand {
    enum Scope: SettingScope {
        static let definitions =
            CommonSettings.process + GatewaySettings.all + Applications.all.flatMap { $0.gatewaySettings }
    }

    static let configuration = CommandConfiguration(
        commandName: "gateway", abstract: "Run a gateway: REST, events and pages over HTTP.")

    @OptionGroup var flags: SettingFlags<Scope>

    func run() async throws {
        let context = try CommandContext(flags)
        let settings = context.settings
        let logger = context.logger("gateway")
        let (credentials, renewal) = try await ServiceRunner.credentials(context, logger)
        let files = CredentialFiles(settings)
        let browsers = try await CertificateWait.untilValid(logger, files.browsers).map(Credentials.init)
        let configuration = try GatewayConfiguration(settings, credentials: credentials, browsers: browsers)
        let client = try ServiceRunner.client(
            context, credentials, role: .gateway, name: configuration.name, logger: logger)
        let gateway = GatewayContext(configuration: configuration, client: client, logger: logger)
        let served = try settings.value(GatewaySettings.apps)
        let extensions = try Applications.all.filter { served.contains($0.name) }.map {
            try $0.gatewayExtension(gateway, settings)
        }
        // Listening, or waiting for what only people can do.
        let isStarted = Atomic(false)
        let server: GatewayServer
        do throws(GatewayError) {
            server = try GatewayServer(
                gateway, extensions: extensions,
                onListening: { port in
                    isStarted.store(true, ordering: .relaxed)
                    logger.info(
                        "listening",
                        metadata: ["address": "\(configuration.host):\(port)", "name": "\(configuration.name)"])
                }, onWaiting: { isStarted.store(true, ordering: .relaxed) })
        } catch { throw ConfigurationError.refused("\(error)") }
        let renewals =
            [renewal] + (browsers.map { [CredentialRenewal($0, logger: logger, read: files.browsers)] } ?? [])
        try await ServiceRunner.run(
            renewals + [ClientService(client: client), server], context: context, logger: logger,
            reload: SettingsReload(context, taken: GatewaySettings.reloaded) { settings in
                // What the next start would refuse is refused now.
                let files = CredentialFiles(settings)
                _ = try (files.cluster(), files.browsers())
                try server.reload(GatewayConfiguration(settings, credentials: credentials, browsers: browsers))
            }
        ) {
            isStarted.load(ordering: .relaxed)
        }
    }
}
