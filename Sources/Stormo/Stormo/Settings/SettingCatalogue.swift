import ApplicationKit
import Bench
import CommandKit
import Settings

/// All settings there are.
enum SettingCatalogue {
    /// In the order of the reference, section by section.
    static let all: [SettingDefinition] =
        CommonSettings.all + NodeSettings.all + GatewaySettings.all + AgentSettings.all
        + Applications.all.flatMap { $0.settings } + UpSettings.all + BenchSettings.all
}

extension SettingSection {
    /// `stormo node`.
    static let node = SettingSection("node", title: "Node")
    /// `stormo gateway`.
    static let gateway = SettingSection("gateway", title: "Gateway")
}
