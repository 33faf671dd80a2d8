import ApplicationKit
import DroneDispatchRules
import Tables

/// Collects the no-fly areas of files that matter to a city, and accounts for every other restriction in them.
struct AirspaceImport {
    /// A restriction whose extent is unknown cannot reach the city from this far away.
    private static let reachM = 20_000.0
    /// Near the line where latitude equals longitude, a country may have a real area at the city's mirror image.
    private static let mirrorDistanceMinM = 500_000.0

    private(set) var areas: [NoFlyArea]
    private let bounds: GeoBounds
    private let options: CityImport.Options
    private var ids = UniqueIDs()
    /// The areas so far without their ids, so that loading a file twice adds nothing.
    private var known: Set<NoFlyArea>
    private var notesByArea: [String: [String]] = [:]
    private var usedExceptions: Set<String> = []

    init(within bounds: GeoBounds, keeping stored: [NoFlyArea], options: CityImport.Options) {
        self.bounds = bounds
        self.options = options
        areas = stored
        known = Set(stored.map(Self.withoutID))
        for area in stored { _ = ids.claim(area.id) }
    }

    /// An exception that matched nothing is probably misspelt.
    var unusedException: String? { options.exceptions.first { !usedExceptions.contains($0) } }

    /// Returns the notes on areas as lines, for a refusal that names them.
    func notes(on areas: [NoFlyArea]) -> [String] {
        var seen: Set<String> = []
        return areas.flatMap { notesByArea[$0.id] ?? [] }.filter { seen.insert($0).inserted }
    }

    mutating func add(_ file: CityFile) throws(DocumentError) -> AirspaceReport {
        var report = AirspaceReport(path: file.path)
        if let endMs = file.edition?.endMs, endMs <= options.nowMs {
            report.edition = "this edition expired at \(Moment(endMs).text) (validTo): load the current one"
        } else if let startMs = file.edition?.startMs, startMs > options.nowMs {
            report.edition = "this edition is valid only from \(Moment(startMs).text) (validFrom)"
        }
        try file.forEachFeature { feature, evidence, role throws(FileProblem) in
            if role == .information { report.add(feature, as: .information, notes: []) }
            guard role == .restriction else { return }
            var reader = RestrictionReader(feature, defaultRadiusM: options.radiusM)
            let first = areas.count
            let outcome = try add(feature, readBy: &reader)
            var notes = outcome.isKept ? feature.notes + reader.notes + reader.unreadNotes : []
            if outcome == .outside, case .failure = feature.parts {
                notes.append("its shape cannot be read, but it lies far outside the bounds")
            }
            for area in areas[first...] { notesByArea[area.id] = notes.map { "note on \(feature.label): \($0)" } }
            report.add(feature, as: outcome, notes: notes, isSilent: evidence.isSilent)
        }
        return report
    }

    private mutating func add(
        _ feature: GeoFeature, readBy reader: inout RestrictionReader
    ) throws(FileProblem) -> AirspaceReport.Outcome {
        let exceptions = options.exceptions.filter { [feature.id, feature.name, "#\(feature.number)"].contains($0) }
        usedExceptions.formUnion(exceptions)
        guard exceptions.isEmpty else { return .excepted }
        // An illegible corner may lie as far out as the legible ones are apart.
        if let box = feature.roughExtent,
            !box.intersects(bounds.widened(byM: Self.reachM + max(Self.reachM, box.widthM, box.heightM)))
        {
            return .outside
        }
        let outline = try feature.parts.get().flatMap(\.shape.outline)
        let published: [NoFlyArea]
        do { published = try reader.areas(id: feature.wantedID) } catch {
            guard let box = GeoBounds(enclosing: outline), !box.intersects(bounds.widened(byM: Self.reachM)) else {
                throw error
            }
            published = []
        }
        let inside = published.compactMap { $0.clipped(to: bounds) }
        guard let first = inside.first else {
            try checkAxes(of: outline)
            return .outside
        }
        guard first.validity.nextActive(fromMs: options.nowMs) != nil else { return .expired }
        for var area in inside {
            try reader.repair(&area)
            guard known.insert(Self.withoutID(area)).inserted else { continue }
            area.id = ids.claim(area.id)
            areas.append(area)
        }
        let effects = inside.map { options.rules.effect(of: $0.band) }
        guard effects.contains(.noFlight) else { return effects.contains(.noLanding) ? .below : .above }
        return first.validity.isActive(atMs: options.nowMs) ? .obeyed : .later
    }

    private func checkAxes(of outline: [GeoPoint]) throws(FileProblem) {
        let swapped = outline.map { GeoPoint(latitude: $0.longitude, longitude: $0.latitude) }
        guard let first = outline.first, first.distance(to: bounds.center) > Self.mirrorDistanceMinM,
            let box = GeoBounds(enclosing: swapped), box.intersects(bounds)
        else { return }
        throw FileProblem("its axes seem swapped: it lies in the city only if the latitude comes first")
    }

    private static func withoutID(_ area: NoFlyArea) -> NoFlyArea {
        var area = area
        area.id = ""
        return area
    }
}
