package import ApplicationKit
package import DroneDispatchRules
package import Tables
import WireTransport

/// A file of a city or of airspace, with the role of each feature: GeoJSON, ED-318, ED-269, KML, KMZ or OpenAir.
package struct CityFile: Sendable {
    /// A file is parsed in memory, where it needs several times its size. For a KMZ the limit is on its documents.
    private static let bytesMax = 128 << 20

    let path: String
    /// Whether the file describes a city. If not, it holds only airspace and needs a city from elsewhere.
    private(set) var isCity: Bool
    let features: [(feature: GeoFeature, evidence: RoleEvidence)]
    /// The GeoJSON `bbox`.
    let box: GeoBounds?
    /// The period for which the file as a whole is published.
    let edition: Validity.Period?

    /// Whether only unmarked points make the file a city's. It may as well be a drawing of restrictions.
    var isPresumedCity: Bool { isCity && !features.contains(where: \.evidence.isDeclared) }

    /// The files, with a presumed city taken as airspace if another file has the charge points, or if it is alone with a radius.
    static func settled(_ files: [CityFile], hasRadius: Bool) -> [CityFile] {
        let hasCity = files.contains {
            $0.isCity && !$0.isPresumedCity && $0.features.contains(where: \.evidence.isChargePoint)
        }
        guard hasCity || hasRadius && files.count == 1 else { return files }
        var files = files
        for index in files.indices where files[index].isPresumedCity { files[index].isCity = false }
        return files
    }

    /// Reads a whole city from one file.
    package static func city(path: String, rules: AirspaceRules = AirspaceRules()) throws(DocumentError) -> City {
        try CityImport([Self(path: path)], options: .init(rules: rules, nowMs: Int64(SystemClock.wallMs))).city
    }

    /// Reads a file or a pipe.
    package init(path: String, mappings: [PropertyMapping] = [], encoding: TextEncoding = .unnamed)
        throws(DocumentError)
    {
        try self.init(path, mappings, encoding) { try ByteSource(path: path) }
    }

    /// Reads the bytes of a file. `path` names it in messages.
    package init(bytes: [UInt8], path: String, mappings: [PropertyMapping] = [], encoding: TextEncoding = .unnamed)
        throws(DocumentError)
    {
        try self.init(path, mappings, encoding) { ByteSource(bytes) }
    }

    private init(
        _ path: String, _ mappings: [PropertyMapping], _ encoding: TextEncoding, opening open: () throws -> ByteSource
    )
        throws(DocumentError)
    {
        var content: Content
        do {
            content = try Self.read(open(), encoding)
            guard !content.features.isEmpty else { throw FileProblem("it has no features") }
        } catch { throw DocumentError(key: path, problem: "\(error)", isFile: true) }
        if !mappings.isEmpty { content.features = content.features.map { $0.applying(mappings) } }
        let evidence = content.features.map(RoleEvidence.init)
        self.path = path
        isCity = RoleEvidence.describeCity(evidence, isKML: content.isKML)
        features = zip(content.features, evidence).map { ($0, $1) }
        box = content.box
        edition = content.edition
    }

    private struct Content {
        var features: [GeoFeature]
        var isKML = true
        var box: GeoBounds?
        var edition: Validity.Period?
    }

    private static func read(_ source: ByteSource, _ encoding: TextEncoding) throws -> Content {
        let head = try source.read(at: 0, length: 4)
        if head == FileFormat.zipSignature { return try read(kmz: ZipArchive(source), encoding) }
        if head.starts(with: [0x1F, 0x8B]) { throw FileProblem("it is compressed: unpack it with gunzip first") }
        let text = try encoding.decode(bytes(of: source, bytesMax: bytesMax))
        switch text.first(where: { $0 > 0x20 }) {
        case UInt8(ascii: "<"):
            var reader = KMLReader()
            try reader.read(text)
            return Content(features: reader.features)
        case UInt8(ascii: "{"), UInt8(ascii: "["):
            let reader = try GeoJSONReader(text)
            var times = ValidityReader()
            return Content(
                features: try reader.features(), isKML: false, box: reader.box,
                edition: times.validity(reader.edition).periods.first)
        case nil: throw FileProblem("the file is empty")
        default:
            if let features = try OpenAirReader.features(in: text) { return Content(features: features) }
            throw FileProblem("it is not GeoJSON, ED-269 or KML, nor OpenAir: \(conversion)")
        }
    }

    private static let conversion = "convert it with ogr2ogr -f GeoJSON -t_srs EPSG:4326"

    private static func read(kmz archive: ZipArchive, _ encoding: TextEncoding) throws -> Content {
        let paths = archive.paths.filter { $0.hasSuffix(".kml") && !$0.hasPrefix("__macosx/") }
        guard !paths.isEmpty else {
            throw FileProblem("the archive has no KML: unpack it, and if it holds a shapefile, \(conversion)")
        }
        var reader = KMLReader(documents: Set(paths))
        var bytesLeft = bytesMax
        for path in paths {
            let text = try encoding.decode(bytes(of: archive.contents(of: path), bytesMax: bytesLeft))
            bytesLeft -= text.count
            try reader.read(text)
        }
        return Content(features: reader.features)
    }

    private static func bytes(of source: some ChunkSource, bytesMax: Int) throws -> [UInt8] {
        var text: [UInt8] = []
        try source.scan(progress: { _ in }) { chunk in
            text += chunk
            guard text.count > bytesMax else { return true }
            throw FileProblem("it has more than \(Self.bytesMax >> 20) MiB: cut it to the city, as with ogr2ogr -spat")
        }
        return text
    }
}
