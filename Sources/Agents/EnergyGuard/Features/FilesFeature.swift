import ArgumentParser

/// The files of meters and utilities.
enum FilesFeature: EnergyFeature {
    static let commands: [any ParsableCommand.Type] = [EnergyImportCommand.self]
}
