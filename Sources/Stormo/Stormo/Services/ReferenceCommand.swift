import ApplicationKit
import ArgumentParser
import CommandKit
import Gateway
import Logging
import Settings
import StormoClient
import Wire
import WireTransport

/// `stormo reference`: the documents that follow from the program.
struct ReferenceCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "reference",
        abstract: "Print the configuration reference (docs/configuration.md), or that of HTTP (docs/http.md).")

    @Flag(help: "Print the calls that gateways answer.") var http = false

    func run() throws {
        Console.bytes(Array((http ? try Self.http() : ConfigurationReference.markdown(SettingCatalogue.all)).utf8))
    }

    /// The calls of a gateway with all applications and no settings. Nothing is opened.
    static func http() throws -> String {
        let (context, extensions) = try gateway()
        return HTTPReference.markdown(context, extensions)
    }

    /// The parts of that gateway.
    static func gateway() throws -> (GatewayContext, [GatewayExtension]) {
        let settings = try ResolvedSettings(
            GatewayCommand.Scope.definitions, catalogue: SettingCatalogue.all, flags: [:], environment: [:])
        let logger = Logger(label: "reference") { _ in SwiftLogNoOpLogHandler() }
        let client = StormoClient(
            configuration: ClientConfiguration(
                seeds: [], clusterName: "", credentials: Credentials(secret: []), role: .tool, name: "reference"),
            logger: logger)
        let gateway = GatewayContext(configuration: GatewayConfiguration(), client: client, logger: logger)
        return (gateway, try Applications.all.map { try $0.gatewayExtension(gateway, settings) })
    }
}
