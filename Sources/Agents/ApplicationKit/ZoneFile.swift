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
            "there is no time zone \(name) in \(directory): expected a name as in Europe/Rome, and the package tzdata"
        }
    }

    private static let directory = "/usr/share/zoneinfo"

    /// The zone of a name, as in `Europe/Rome`.
    package static func zone(named name: String) throws(Missing) -> CivilZone {
        if name == CivilZone.utc.name { return .utc }
        let isPlain = name.utf8.allSatisfy { byte in
            (65...90).contains(byte) || (97...122).contains(byte) || (48...57).contains(byte)
                || "/_+-".utf8.contains(byte)
        }
        guard isPlain, !name.hasPrefix("/"), let file = try? Data(contentsOf: URL(filePath: "\(directory)/\(name)")),
            let zone = CivilZone(name: name, file: Array(file))
        else { throw Missing(name: name) }
        return zone
    }
}
