import Settings

extension ResolvedSettings {
    /// The value of a setting that overrides a share of memory; nil when it has only its default.
    func given<Value>(_ setting: Setting<Value>) throws(ConfigurationError) -> Value? {
        isGiven(setting.definition) ? try value(setting) : nil
    }
}
