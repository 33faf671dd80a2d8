import ApplicationKit
import CommandKit
import Settings

/// Settings of `stormo up`.
enum UpSettings {
    static let nodes = Setting.integer(
        .up, "nodes", default: 3, in: 1...9, unit: "nodes",
        "Nodes to run. Cannot be changed once the data directory exists.")
    static let gateways = Setting.integer(
        .up, "gateways", default: 1, in: 0...8, unit: "gateways",
        "Gateways to run, on consecutive ports.")
    static let lb = Setting.toggle(
        .up, "lb",
        "Run HAProxy in front of the gateways: callers see one address, and notice nothing when a gateway stops.")
    static let http = Setting.integer(
        .up, "http", default: nil, in: 0...65_535, unit: "port",
        "Port of the first gateway on 127.0.0.1; 0 takes any free one. Default: the port of the previous start, at first "
            + "8080 or, when that is taken, any free one.")
    static let apps = applications(.up, "Applications whose agents run.")
    static let restartPause = Setting.duration(
        .up, "restart-pause", default: "200ms", in: 10...60_000, unit: "ms",
        "Pause before a process that died is restarted. It doubles with each death in a row, up to restart-pause-max."
    )
    static let restartPauseMax = Setting.duration(
        .up, "restart-pause-max", default: "10s", in: 10...600_000,
        "Longest pause before a process that died is restarted.")

    /// In the order of the reference.
    static let all: [SettingDefinition] = [
        nodes.definition, gateways.definition, lb.definition, http.definition, CommonSettings.data.definition,
        apps.definition,
        restartPause.definition,
        restartPauseMax.definition,
    ]

    private static let applicationNames = Applications.all.map { $0.name }

    /// The setting `apps` of a section: some of the program's applications, by default all.
    static func applications(_ section: SettingSection, _ documentation: String) -> Setting<Set<String>> {
        Setting(
            section, "apps", type: "list", allowed: "\(applicationNames.joined(separator: ", ")), or none",
            default: applicationNames.joined(separator: ","), documentation,
            parse: { text throws(ValueProblem) in try Self.applications(text) })
    }

    private static func applications(_ text: String) throws(ValueProblem) -> Set<String> {
        if text == "none" { return [] }
        let names = text.split(separator: ",", omittingEmptySubsequences: false).map { Text.trimmed($0) }
        guard names.allSatisfy(applicationNames.contains) else {
            throw ValueProblem(expected: "\(applicationNames.joined(separator: ", ")), separated by commas, or none")
        }
        return Set(names)
    }
}
