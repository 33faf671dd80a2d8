import FoundationEssentials
package import TimeZones

/// The system's time zones, as Debian's package tzdata has them.
package enum ZoneFile {
    /// Why there is no such zone.
    package struct Missing: Error, CustomStringConvertible {
        /// The name that was asked for.
        package let name: String

        /// What was expected and what to do.
        package var description: String {
            "there is no time zone \(name) in \(CivilZone.directory): expected a name as in Europe/Rome, and the package tzdata"
        }
    }

    /// The zone of a name, as in `Europe/Rome`.
    package static func zone(named name: String) throws(Missing) -> CivilZone {
        if name == CivilZone.utc.name { return .utc }
        guard let path = CivilZone.path(of: name), let file = try? Data(contentsOf: URL(filePath: path)),
            let zone = CivilZone(name: name, file: Array(file))
        else { throw Missing(name: name) }
        return zone
    }
}
