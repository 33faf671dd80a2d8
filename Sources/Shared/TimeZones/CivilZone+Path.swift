extension CivilZone {
    /// Where the package tzdata has its files.
    package static let directory = "/usr/share/zoneinfo"

    /// The path of a zone's file; nil for a name that could lead out of the directory.
    package static func path(of name: String) -> String? {
        let isPlain = name.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "/_+-".contains($0)) }
        return isPlain && !name.hasPrefix("/") ? "\(directory)/\(name)" : nil
    }
}
