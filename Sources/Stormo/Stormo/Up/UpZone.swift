import ApplicationKit
import CommandKit
import FoundationEssentials
import Settings

/// The applications' time zone in a directory of `stormo up`.
///
/// A new directory takes the host's zone, and a file keeps it until another is given.
struct UpZone {
    /// Nil if there is none.
    let name: String?

    /// - Parameters:
    ///   - given: the setting, which replaces the kept zone.
    ///   - host: see `ofHost`.
    init(in directory: UpDirectory, isNew: Bool, given: String?, host: String?) throws(FileError) {
        let path = directory.zonePath
        let stored = Files.exists(path) ? try Files.read(path, bytesMax: 1_024) : []
        let kept = isNew ? host ?? "" : Text.trimmed(String(decoding: stored, as: UTF8.self))
        name = given ?? (kept.isEmpty ? nil : kept)
        // The children refuse a misspelt zone, which must not outlast this start.
        let keeps = given.flatMap { Self.exists($0) ? $0 : nil } ?? kept
        if isNew || keeps != kept { try Files.replace(path, with: Array((keeps + "\n").utf8)) }
    }

    /// The zone that `TZ` or the link `localtime` names. Nil if it is unknown, or UTC, which servers have without anybody's choice.
    static func ofHost(environment: [String: String], localtime: String = "/etc/localtime") -> String? {
        let link = try? FileManager.default.destinationOfSymbolicLink(atPath: localtime)
        let variable = environment["TZ"].map { String($0.trimmingPrefix(":")) }
        guard let text = variable == localtime ? link : variable ?? link else { return nil }
        let name = String(text.split(separator: "zoneinfo/").last ?? "")
        let isUTC = ["UTC", "UCT", "GMT", "Universal", "Zulu"].contains(name.trimmingPrefix("Etc/"))
        return !isUTC && exists(name) ? name : nil
    }

    private static func exists(_ name: String) -> Bool { (try? ZoneFile.zone(named: name)) != nil }
}
