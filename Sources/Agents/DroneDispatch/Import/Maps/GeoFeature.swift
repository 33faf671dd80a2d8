import DroneDispatchRules
import Tables

/// A GeoJSON feature, an ED-269 zone or a KML placemark, before its role in the city is known.
struct GeoFeature {
    enum Shape {
        case point(GeoPoint)
        case line([GeoPoint])
        case polygon(GeoPolygon, holes: [GeoPolygon])

        /// A line that ends where it began is a border: Google Earth and OpenStreetMap draw areas so.
        init(path: [GeoPoint]) {
            self = path.count > 3 && path.first == path.last ? .polygon(GeoPolygon(path), holes: []) : .line(path)
        }

        /// The positions that span the shape.
        var outline: [GeoPoint] {
            switch self {
            case .point(let point): [point]
            case .line(let points): points
            case .polygon(let border, _): border.corners
            }
        }
    }

    /// One shape of a feature. Its properties, such as an ED-318 layer, take precedence over the feature's.
    struct Part {
        var shape: Shape
        var properties = FeatureProperties()

        var isPoint: Bool { if case .point = shape { true } else { false } }
    }

    /// The position in the file, from 1.
    let number: Int
    private(set) var properties: FeatureProperties
    /// Never empty. A failure refuses the file only if the feature is needed.
    private(set) var parts: Result<[Part], FileProblem>
    /// The reader's doubts, for the report.
    var notes: [String] = []
    /// Where a feature with unreadable parts lies, as far as its file shows that.
    var roughExtent: GeoBounds?
    /// The largest loop in a border that the precision of its format explains.
    var faultMaxM = BorderRepair.faultMaxM

    init(number: Int, properties: FeatureProperties, parts: Result<[Part], FileProblem>) {
        self.number = number
        self.properties = properties
        self.parts = parts.flatMap { parts in
            parts.isEmpty ? .failure(FileProblem("it has no geometry")) : .success(Self.withoutLabels(parts))
        }
    }

    func applying(_ mappings: [PropertyMapping]) -> GeoFeature {
        var mapped = self
        mapped.properties = properties.applying(mappings)
        mapped.parts = parts.map { parts in
            Self.withoutLabels(parts.map { Part(shape: $0.shape, properties: $0.properties.applying(mappings)) })
        }
        return mapped
    }

    var name: String? { properties.text(.name) }

    /// The id that the file gives.
    var id: String? { properties.text(.id) }

    /// The id that the file gives, or one made of the name or the number. It may repeat.
    var wantedID: String {
        let words = name?.lowercased().split { !$0.isLetter && !$0.isNumber } ?? []
        return id ?? (words.isEmpty ? "\(properties.text(.kind) ?? "feature")-\(number)" : words.joined(separator: "-"))
    }

    /// How a message names the feature.
    var label: String { "feature \(number)" + ((name ?? id).map { " (\($0))" } ?? "") }

    var hasOnlyPoints: Bool { (try? parts.get().allSatisfy(\.isPoint)) ?? false }

    /// Map programs put a point beside a feature's polygons to carry its label.
    private static func withoutLabels(_ parts: [Part]) -> [Part] {
        guard parts.count(where: \.isPoint) == 1, let index = parts.firstIndex(where: \.isPoint),
            case .point(let point) = parts[index].shape, parts[index].properties[.radius] == nil,
            parts.contains(where: {
                if case .polygon(let border, _) = $0.shape { border.contains(point) } else { false }
            })
        else { return parts }
        return parts.filter { !$0.isPoint }
    }
}
