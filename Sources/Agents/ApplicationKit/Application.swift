package import ArgumentParser
package import Gateway
package import Settings

/// An application that runs on a cluster: agents that do its work, commands, and what gateways show of it.
///
/// docs/applications/README.md leads through a small one. The program runs those that `Applications` lists.
package protocol Application: Sendable {
    /// One word, as `stormo up --apps` takes it.
    static var name: String { get }
    /// Its agents, in the order in which `stormo up` starts them.
    static var agents: [any Agent.Type] { get }
    /// Its subcommands of `stormo`, in the order of the help.
    static var commands: [any ParsableCommand.Type] { get }
    /// Its subcommands of `stormo bench`.
    static var benchmarks: [any ParsableCommand.Type] { get }
    /// Its pages for people.
    static var pages: [Page] { get }
    /// The kinds of resource that its routes declare, which grants can then name.
    static var resourceKinds: [ResourceKind] { get }
    /// The setting of the time zone of its days, which a new directory of `stormo up` takes from the host.
    static var timeZone: Setting<String>? { get }
    /// All its settings, in the order of the reference. They stand in a section of its own.
    static var settings: [SettingDefinition] { get }
    /// Those of its settings that a gateway takes.
    static var gatewaySettings: [SettingDefinition] { get }
    /// What it adds to a gateway.
    /// - Throws: ``ConfigurationError`` for settings with which a gateway must not start.
    static func gatewayExtension(
        _ gateway: GatewayContext, _ settings: ResolvedSettings
    ) throws(ConfigurationError) -> GatewayExtension
}

extension Application {
    /// An application has no commands unless it lists some.
    package static var commands: [any ParsableCommand.Type] { [] }
    /// An application has no benchmarks unless it lists some.
    package static var benchmarks: [any ParsableCommand.Type] { [] }
    /// An application has no kinds of its own unless it lists some.
    package static var resourceKinds: [ResourceKind] { [] }
    /// An application has no time zone unless it names a setting.
    package static var timeZone: Setting<String>? { nil }

    /// The folder `Web` of the target that declares the application; nil when it is not beside the program.
    package static var webDirectory: String? {
        let target = String(reflecting: self).prefix { $0 != "." }
        return WebDirectory.besideExecutable(ofTarget: String(target))
    }
}

extension GatewayExtension {
    /// An extension with the pages of an application and their files.
    package init(pagesOf application: any Application.Type) {
        self.init()
        pages = application.pages
        webDirectory = application.webDirectory
    }
}
