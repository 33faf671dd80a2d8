import FoundationEssentials
import Logging
import NIOCore
import StormoClient
import Synchronization
import Wire
import WireTransport

/// Files that are served, read whole when their folder is first asked for. What a request names is looked up among the
/// names that were found; it never becomes a path, so it cannot lead out of the folder.
final class StaticFiles: Sendable {
    /// A folder.
    enum Folder: Hashable, Sendable {
        /// The pages' own files, of the gateway and the applications.
        case web
        /// Leaflet.
        case leaflet
        /// Chart.js.
        case chart
    }

    /// A file.
    struct File: Sendable {
        /// Its bytes.
        let content: ByteBuffer
        /// What it is.
        let contentType: String
        /// Changes when the bytes do.
        let tag: String

        init(content: ByteBuffer, contentType: String) {
            self.content = content
            self.contentType = contentType
            tag = Hex.fixed(XXH64.hash(Array(content.readableBytesView)))
        }
    }

    private struct Scan {
        var files: [String: File] = [:]
        var atMs: Int64
    }

    private let directories: [Folder: [String]]
    private let limits: GatewayLimits
    private let logger: Logger
    private let scans = Mutex<[Folder: Scan]>([:])

    /// The files of a gateway. `webDirectories` are those of applications; a configured directory holds the files of all.
    init(configuration: GatewayConfiguration, webDirectories: [String], logger: Logger) {
        self.logger = logger
        let own = [WebDirectory.besideExecutable(ofTarget: "Gateway")].compactMap(\.self)
        directories = [
            .web: configuration.webDirectory.map { [$0] } ?? own + webDirectories,
            .leaflet: [configuration.leafletDirectory], .chart: [configuration.chartDirectory],
        ]
        limits = configuration.limits
    }

    /// The file of a name relative to the folder; nil when there is none.
    func file(_ name: String, in folder: Folder) -> File? {
        scans.withLock { scans in
            let now = Int64(SystemClock.monotonicMs)
            if let scan = scans[folder] {
                if let file = scan.files[name] { return file }
                // It may have been installed since.
                if now - scan.atMs < Int64(limits.filesRescanMs) { return nil }
            }
            var files = read(directories[folder] ?? [])
            if files.isEmpty { files = attached(folder) }
            let scan = Scan(files: files, atMs: now)
            scans[folder] = scan
            return scan.files[name]
        }
    }

    private func read(_ directories: [String]) -> [String: File] {
        var files: [String: File] = [:]
        for directory in directories {
            for name in ((try? FileManager.default.subpathsOfDirectory(atPath: directory)) ?? []).sorted() {
                guard files[name] == nil,
                    let contentType = Self.contentType(of: name),
                    let data = FileManager.default.contents(atPath: "\(directory)/\(name)")
                else { continue }
                guard files.count < limits.filesMax else {
                    logger.warning(
                        "\(directory) has over \(limits.filesMax) files: those from \(name) on are not served")
                    break
                }
                guard data.count <= limits.fileBytesMax else {
                    logger.warning("\(directory)/\(name) is not served: it has over \(limits.fileBytesMax) bytes")
                    continue
                }
                files[name] = File(content: ByteBuffer(bytes: data), contentType: contentType)
            }
        }
        return files
    }

    /// The files of a folder that came within the program.
    private func attached(_ folder: Folder) -> [String: File] {
        guard let executable = WebDirectory.executable else { return [:] }
        var files: [String: File] = [:]
        for (name, bytes) in AttachedPages.read(folder, from: executable) {
            guard let contentType = Self.contentType(of: name) else { continue }
            files[name] = File(content: ByteBuffer(bytes: bytes), contentType: contentType)
        }
        return files
    }

    /// What a file is by the end of its name; nil for what pages do not load.
    private static func contentType(of name: String) -> String? {
        switch name.split(separator: ".").last {
        case "html": "text/html; charset=utf-8"
        case "js", "mjs": "text/javascript; charset=utf-8"
        case "css": "text/css; charset=utf-8"
        case "svg": "image/svg+xml"
        case "png": "image/png"
        case "ico": "image/x-icon"
        case "json", "map": "application/json"
        case "woff2": "font/woff2"
        default: nil
        }
    }
}

/// Where a build puts the files of pages.
package enum WebDirectory {
    /// The program's own file.
    static var executable: String? { try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe") }

    /// The folder `Web` of a target, beside the running executable; nil when there is none.
    package static func besideExecutable(ofTarget target: String) -> String? {
        guard let executable, let slash = executable.lastIndex(of: "/") else { return nil }
        let directory = "\(executable[..<slash])/stormo_\(target).resources/Web"
        return FileManager.default.fileExists(atPath: directory) ? directory : nil
    }
}
