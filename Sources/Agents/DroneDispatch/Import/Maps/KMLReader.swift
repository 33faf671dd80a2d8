import DroneDispatchRules
import JSON
import Tables

/// Reads the placemarks of KML documents.
struct KMLReader {
    private struct Element {
        let name: String
        /// The attribute `name`, which extended data has.
        var key: String?
        var text = ""
        var children: [Element] = []

        subscript(_ name: String) -> Element? { children.first { $0.name == name } }

        /// The outermost descendants that have one of the names.
        func find(_ names: Set<String>) -> [Element] {
            children.flatMap { names.contains($0.name) ? [$0] : $0.find(names) }
        }
    }

    private(set) var features: [GeoFeature] = []
    /// The documents of a KMZ, in small letters. All of them are read, so a link to one loses nothing.
    var documents: Set<String> = []

    /// Adds the features of a document in UTF-8.
    mutating func read(_ text: [UInt8]) throws {
        var open = [Element(name: "")]
        try XMLReader.read(ByteSource(Self.withoutDeclaration(text)), progress: { _ in }) { event, _ in
            switch event {
            case .start(let name, let attributes): open.append(Element(name: name, key: attributes["name"]))
            case .end(_, let text):
                var element = open.removeLast()
                element.text = element.name == "coordinates" ? text : Self.singleSpaced(text)
                open[open.count - 1].children.append(element)
            }
            return true
        }
        guard let root = open[0].children.first, ["kml", "Document", "Folder", "Placemark"].contains(root.name) else {
            throw FileProblem("it is XML, but not KML: convert it to GeoJSON or KML")
        }
        collect(in: open[0], inheriting: FeatureProperties())
    }

    /// Editors leave blank lines above the declaration, which XML forbids. Line numbers stay as they are.
    private static func withoutDeclaration(_ text: [UInt8]) -> [UInt8] {
        let start = text.prefix { $0 <= 0x20 }.count
        guard text[start...].starts(with: "<?xml ".utf8), let end = text.firstIndex(of: UInt8(ascii: ">")) else {
            return text
        }
        return text[...end].filter { $0 == UInt8(ascii: "\n") } + text[(end + 1)...]
    }

    private static func singleSpaced(_ text: String) -> String {
        text.prefix(1_000).split(whereSeparator: \.isWhitespace).joined(separator: " ")
    }

    private mutating func collect(in container: Element, inheriting inherited: FeatureProperties) {
        for element in container.children {
            var context = Self.timeSpan(of: element) ?? inherited
            let link = element.find(["href"]).first?.text ?? ""
            switch element.name {
            case "kml", "Document", "Folder":
                // The folder's name may be the only sign that its placemarks are restrictions.
                if element.name == "Folder", let name = element["name"] { context.add("folder", .string(name.text)) }
                collect(in: element, inheriting: context)
            case "Placemark": add(element, context, Result { () throws(FileProblem) in try Self.parts(of: element) })
            case "NetworkLink" where !documents.contains(link.lowercased()):
                let problem = FileProblem("it is only a link to \(link): download that file and give it instead")
                add(element, context, .failure(problem))
            case "GroundOverlay": add(element, context, .failure(FileProblem("it is a picture, and has no border")))
            default: break
            }
        }
    }

    private mutating func add(
        _ element: Element, _ context: FeatureProperties, _ parts: Result<[GeoFeature.Part], FileProblem>
    ) {
        let own = ["name", "description"].map { ($0, element[$0]?.text ?? "") }
        let data = element["ExtendedData"]?.find(["Data", "SimpleData"]) ?? []
        let properties = FeatureProperties(texts: own + data.map { ($0.key ?? "", ($0["value"] ?? $0).text) })
        features.append(
            GeoFeature(number: features.count + 1, properties: properties.falling(backOn: context), parts: parts))
    }

    /// Only a direct child counts: the time span inside a `LookAt` belongs to the camera.
    private static func timeSpan(of element: Element) -> FeatureProperties? {
        element["TimeSpan"].map { FeatureProperties(texts: $0.children.map { ($0.name, $0.text) }) }
    }

    private static func parts(of placemark: Element) throws(FileProblem) -> [GeoFeature.Part] {
        let geometries = placemark.find(["Point", "LineString", "LinearRing", "Polygon"])
        let shapes = try geometries.map(shape)
        // A volume is drawn as a floor, a lid and vertical walls. Without walls, a height may be either limit.
        let flat = shapes.filter { !isWall($0) }
        guard flat.count < shapes.count, !flat.isEmpty else { return shapes.map { GeoFeature.Part(shape: $0) } }
        let layer = try layer(of: geometries)
        return flat.map { GeoFeature.Part(shape: $0, properties: layer) }
    }

    /// A wall passes over each of its places twice, at the top and at the bottom.
    private static func isWall(_ shape: GeoFeature.Shape) -> Bool {
        guard case .polygon(let border, _) = shape else { return false }
        return border.corners.count > 2 && Set(border.corners).count <= 2
    }

    /// The heights between which a volume is drawn, if all of its faces measure them alike.
    private static func layer(of geometries: [Element]) throws(FileProblem) -> FeatureProperties {
        let modes = Set(geometries.map { $0["extrude"]?.text == "1" ? nil : $0["altitudeMode"]?.text })
        guard let reference = modes == ["absolute"] ? "AMSL" : modes == ["relativeToGround"] ? "AGL" : nil else {
            return FeatureProperties()
        }
        let heights = try geometries.map(tuples).joined().map { $0.count > 2 ? $0[2] : 0 }
        return FeatureProperties(texts: [("lower", "\(Int64(max(0, min(heights.min() ?? 0, 1e6)))) m \(reference)")])
    }

    private static func shape(_ geometry: Element) throws(FileProblem) -> GeoFeature.Shape {
        switch geometry.name {
        case "Point":
            guard let point = try path(geometry).first else { throw FileProblem("its point has no coordinates") }
            return .point(point)
        case "LineString": return GeoFeature.Shape(path: try path(geometry))
        case "LinearRing": return .polygon(GeoPolygon(try path(geometry)), holes: [])
        default:
            let borders = geometry.find(["outerBoundaryIs"]).flatMap { $0.find(["LinearRing"]) }
            guard borders.count == 1 else { throw FileProblem("a polygon has \(borders.count) outer boundaries") }
            let holes = try geometry.find(["innerBoundaryIs"]).flatMap { $0.find(["LinearRing"]) }.map(path)
            return .polygon(GeoPolygon(try path(borders[0])), holes: holes.map(GeoPolygon.init))
        }
    }

    private static func path(_ geometry: Element) throws(FileProblem) -> [GeoPoint] {
        try tuples(geometry).map { tuple throws(FileProblem) in
            try CoordinateSystem.degrees.point(x: tuple[0], y: tuple[1])
        }
    }

    /// Reads `longitude,latitude[,height]` tuples. White space separates two tuples, unless it stands beside a comma.
    private static func tuples(_ geometry: Element) throws(FileProblem) -> [[Double]] {
        let comma = UInt8(ascii: ",")
        var tuples: [[Double]] = []
        var continues = false
        for word in geometry.find(["coordinates"]).flatMap({ $0.text.utf8.split { $0 <= 0x20 } }) {
            if tuples.isEmpty || !continues && word.first != comma { tuples.append([]) }
            tuples[tuples.count - 1] += word.split(separator: comma).map { Double(Substring($0)) ?? .nan }
            continues = word.last == comma
        }
        guard tuples.allSatisfy({ (2...3).contains($0.count) && $0.allSatisfy(\.isFinite) }) else {
            throw FileProblem("its coordinates are not longitude,latitude[,height] with decimal points")
        }
        return tuples
    }
}
