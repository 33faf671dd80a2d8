/// The settings that a command takes.
package protocol SettingScope: Sendable {
    /// Its settings; their flags differ.
    static var definitions: [SettingDefinition] { get }
}
