package import Wire

/// A format of stored data that earlier releases misread or destroy. It is not written while a process that would read it is too old.
package struct StoredFormat: Hashable, Sendable {
    /// What users call the data, in the plural.
    package let name: String
    /// The feature of the handshake that marks programs which know the format.
    package let feature: ProtocolFeatures
    /// The roles of the processes that read or change it.
    package let roles: Set<Role>
    /// The kinds of agents that do. Users' own programs connect as agents too, so an agent counts only if its name begins with one of these.
    package let agents: [String]

    /// Describes a format.
    package init(_ name: String, feature: ProtocolFeatures, roles: Set<Role>, agents: [String] = []) {
        self.name = name
        self.feature = feature
        self.roles = roles
        self.agents = agents
    }

    /// Whether a process reads or changes the format.
    func isUsed(by process: FeatureReport.Process) -> Bool {
        roles.contains(process.role) || process.role == .agent && agents.contains { process.name.hasPrefix($0) }
    }
}

extension ProtocolFeatures {
    /// The mark of release 0.2.0 and later ones, whose stored formats have no features of their own.
    package static let secondRelease = forwarding
}
