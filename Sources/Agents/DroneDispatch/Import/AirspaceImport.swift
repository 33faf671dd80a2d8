import ApplicationKit
import DroneDispatchRules
import Tables

/// Collects the no-fly areas of files that matter to a city, and accounts for every other restriction in them.
struct AirspaceImport {
    /// A restriction whose extent is unknown cannot reach the city from this far away.
    private static let reachM = 20_000.0
    /// Near the line where latitude equals longitude, a country may have a real area at the city's mirror image.
    private static let mirrorDistanceMinM = 500_000.0
    /// More refused features than this have a common cause, which exceptions would hide.
    private static let offeredMax = 50

    private(set) var areas: [NoFlyArea]
    private let bounds: GeoBounds
    private let options: CityImport.Options
    private var ids = UniqueIDs()
    /// The areas so far without their ids, so that loading a file twice adds nothing.
    private var known: Set<NoFlyArea>
    private var notesByArea: [String: [String]] = [:]
    private var usedExceptions: Set<String> = []
    /// By area without its id, the exceptions that together remove it. Stored areas have none.
    private var exceptionsByArea: [NoFlyArea: [String]] = [:]
    /// A bare number would then leave out a feature of every file.
    private let hasSeveralFiles: Bool

    init(within bounds: GeoBounds, keeping stored: [NoFlyArea], fileCount: Int, options: CityImport.Options) {
        hasSeveralFiles = fileCount > 1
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

    /// Offers the fewest exceptions that open a charge point and make the city usable, in one line; empty if none do.
    func offer(toOpen city: City) -> [String] {
        let choices = city.chargePoints.compactMap { point -> Set<String>? in
            let ids = Set(city.airspace.areas(at: point.position).map(\.id))
            let needed = areas.filter { ids.contains($0.id) }.map { exceptionsByArea[Self.withoutID($0)] ?? [] }
            return needed.contains([]) ? nil : Set(needed.joined())
        }
        guard let fewest = choices.min(by: { $0.count < $1.count }) else { return [] }
        let rest = areas.filter { exceptionsByArea[Self.withoutID($0)]?.allSatisfy(fewest.contains) != true }
        let opened = city.with(areas: rest, rules: options.rules, atMs: options.nowMs)
        return opened.problem ?? opened.coverageProblem == nil ? Self.offer(fewest.sorted()) : []
    }

    private static func offer(_ exceptions: [String]) -> [String] {
        guard (1...offeredMax).contains(exceptions.count) else { return [] }
        return ["if you may fly there, add " + exceptions.map { "--except \($0.shellQuoted)" }.joined(separator: " ")]
    }

    private func exception(for feature: GeoFeature, in path: String) -> String {
        "\(hasSeveralFiles ? path : "")#\(feature.number)"
    }

    mutating func add(_ file: CityFile) throws(DocumentError) -> AirspaceReport {
        var report = AirspaceReport(path: file.path)
        if let endMs = file.edition?.endMs, endMs <= options.nowMs {
            report.edition = "this edition expired at \(Moment(endMs).text) (validTo): load the current one"
        } else if let startMs = file.edition?.startMs, startMs > options.nowMs {
            report.edition = "this edition is valid only from \(Moment(startMs).text) (validFrom)"
        }
        let offer = { [self] (refused: [GeoFeature]) in Self.offer(refused.map { exception(for: $0, in: file.path) }) }
        try file.forEachFeature(offering: offer) { feature, evidence, role throws(FileProblem) in
            if role == .information { report.add(feature, as: .information, notes: []) }
            guard role == .restriction else { return }
            var reader = RestrictionReader(feature: feature, defaultRadiusM: options.radiusM)
            let first = areas.count
            let outcome = try add(feature, in: file.path, readBy: &reader)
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
        _ feature: GeoFeature, in path: String, readBy reader: inout RestrictionReader
    ) throws(FileProblem) -> AirspaceReport.Outcome {
        let names = [feature.id, feature.name, "#\(feature.number)", "\(path)#\(feature.number)"]
        let exceptions = options.exceptions.filter { names.contains($0) }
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
            let (isNew, bare) = known.insert(Self.withoutID(area))
            let exception = exception(for: feature, in: path)
            guard isNew else {
                exceptionsByArea[bare]?.append(exception)
                continue
            }
            exceptionsByArea[bare] = [exception]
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
