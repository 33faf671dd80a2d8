package import ApplicationKit
import CommandKit
package import DroneDispatchRules
import Tables

/// The city that a set of files makes, and what became of each restriction in them.
package struct CityImport: Sendable {
    /// The choices of the operator, and the circumstances in which the files are read.
    package struct Options: Sendable {
        package var rules: AirspaceRules
        /// A restriction that has ended by this Unix time is left out.
        package var nowMs: Int64
        /// The radius of the restrictions that are points or lines and have none.
        package var radiusM: Double?
        /// The ids, names or numbers (`#7`) of restrictions that the operator is exempt from.
        package var exceptions: [String] = []
        /// Whether a new city also drops the stored areas that lie outside it.
        package var replacesAreas = false

        package init(rules: AirspaceRules = AirspaceRules(), nowMs: Int64) {
            self.rules = rules
            self.nowMs = nowMs
        }
    }

    private static let refusalNotesMax = 20

    package let city: City
    /// Whether the files describe a city of their own.
    package let isNewCity: Bool
    /// One report for each file.
    package let reports: [AirspaceReport]
    /// What the operator should check: guesses about the files, and weaknesses of the city.
    package let notes: [String]
    private let nowMs: Int64

    /// Combines files. If none of them describes a city, their areas are added to `stored`.
    /// - Throws: an error that names the file and the features, unless every feature was used or accounted for.
    package init(_ files: [CityFile], stored: City? = nil, options: Options) throws(DocumentError) {
        let files = CityFile.settled(files, hasRadius: options.radiusM != nil)
        let paths = files.map(\.path).joined(separator: ", ")
        func refusal(_ problem: String) -> DocumentError { DocumentError(key: paths, problem: problem, isFile: true) }
        (isNewCity, nowMs) = (files.contains(where: \.isCity), options.nowMs)
        guard let base = isNewCity ? try CityGround(files).city(orRefusal: refusal) : stored else {
            throw refusal("there is no charge point; drones need one at least")
        }
        if isNewCity, files.allSatisfy({ !$0.isCity || $0.isPresumedCity }), let stored,
            Self.isDrawing(base, over: stored)
        {
            throw refusal(
                "its unmarked points would replace the stored city's charge points and remove its no-fly areas: "
                    + "give --radius if it holds restrictions, or give its points the kind charge_point")
        }
        // The areas that a shrinking city leaves stay stored, so that it cannot grow over them unnoticed.
        let former =
            isNewCity && !options.replacesAreas && stored?.bounds.intersects(base.bounds) == true ? stored : nil
        let outside = former?.publishedAreas.filter { $0.clipped(to: base.bounds) == nil } ?? []
        var airspace = AirspaceImport(
            within: base.bounds, keeping: base.areas + outside, fileCount: files.count, options: options)
        reports = try files.map { file throws(DocumentError) in try airspace.add(file) }
        if let name = airspace.unusedException { throw refusal("--except \(name) matches no restriction") }
        let published = zip(files, reports).filter { !$0.0.isCity }
        let isAllOutside = published.contains { $0.1.count(.outside) > 0 } && published.allSatisfy(\.1.hasNothingInside)
        if isAllOutside, !published.contains(where: { $0.0.surrounds(base.bounds.center) }) {
            throw refusal(
                "none of the airspace lies in the city around \(base.bounds.center.rounded): "
                    + "give the file of the right city too, and check that longitudes come before latitudes")
        }
        city = base.with(areas: airspace.areas, rules: options.rules, atMs: options.nowMs)
        if let problem = city.problem ?? city.coverageProblem {
            let hint = reports.contains { $0.silentCount > 0 } ? "; a polygon that is a zone needs the kind zone" : ""
            let covering = city.chargePoints.map(\.position).flatMap { [city] in city.airspace.areas(at: $0).reversed()
            }
            let notes = airspace.notes(on: covering).prefix(Self.refusalNotesMax).map(TerminalText.line)
            throw refusal(([problem + hint] + notes + airspace.offer(toOpen: city)).joined(separator: "\n  "))
        }
        let gap =
            isAllOutside ? ["the airspace lies around the city, and none in it: check that the file covers it"] : []
        notes =
            files.filter(\.isPresumedCity).map {
                "no feature of \($0.path) has a kind, so its points are charge points and its polygons zones"
            } + gap + city.warnings
    }

    /// Whether a presumed city is more likely a drawing of restrictions: it lies in the operator's own city, and has none of its charge points.
    private static func isDrawing(_ presumed: City, over stored: City) -> Bool {
        let isOperatorsOwn = !stored.areas.isEmpty && stored.chargePoints.map(\.id) != City.rome.chargePoints.map(\.id)
        return isOperatorsOwn && stored.bounds.contains(presumed.bounds.center)
            && !presumed.chargePoints.contains { new in
                stored.chargePoints.contains { $0.position.distance(to: new.position) < 100 }
            }
    }

    /// The areas of an earlier city that reach into this one and have not ended, and that none of their name covers.
    package func areasOpened(since earlier: City) -> [NoFlyArea] {
        let namesakes = Dictionary(grouping: city.areas, by: \.name)
        return earlier.publishedAreas.filter { area in
            guard let startMs = area.validity.nextActive(fromMs: nowMs), let part = area.clipped(to: city.bounds) else {
                return false
            }
            return !namesakes[area.name, default: []].contains { $0.covers(part, fromMs: startMs) }
        }
    }

    /// Checks files of airspace where no city is known, so that every area counts as inside.
    static func reportsWithoutCity(_ files: [CityFile], options: Options) throws(DocumentError) -> [AirspaceReport] {
        let world = GeoBounds(minLatitude: -90, minLongitude: -180, maxLatitude: 90, maxLongitude: 180)
        var airspace = AirspaceImport(within: world, keeping: [], fileCount: files.count, options: options)
        return try files.map { file throws(DocumentError) in try airspace.add(file) }
    }
}

extension CityFile {
    /// The features that one error names.
    private static let problemsMax = 10

    /// Whether there are features in all four quadrants around a place, as in the file of its country.
    fileprivate func surrounds(_ place: GeoPoint) -> Bool {
        let corners = features.compactMap { try? $0.feature.parts.get().first?.shape.outline.first }
        return Set(corners.map { [$0.latitude > place.latitude, $0.longitude > place.longitude] }).count == 4
    }

    /// Passes each feature with its role to `body`, and then throws the problems of all features as one error.
    /// `offer` returns the last lines for the features that `body` has refused.
    func forEachFeature(
        offering offer: ([GeoFeature]) -> [String] = { _ in [] },
        _ body: (GeoFeature, RoleEvidence, FeatureRole) throws(FileProblem) -> Void
    ) throws(DocumentError) {
        var problems: [String] = []
        var refused: [GeoFeature] = []
        for (feature, evidence) in features {
            do { try body(feature, evidence, evidence.role(inCity: isCity)) } catch {
                if (try? evidence.role(inCity: isCity)) != nil { refused.append(feature) }
                problems.append("\(feature.label): \(error)")
            }
        }
        guard !problems.isEmpty else { return }
        let more = problems.count > Self.problemsMax ? ["and \(problems.count - Self.problemsMax) more"] : []
        let list = (problems.prefix(Self.problemsMax) + more + offer(refused)).joined(separator: "\n  ")
        throw DocumentError(key: path, problem: list, isFile: true)
    }
}

/// Hands out ids that differ, by adding `-2`, `-3` and so on to a repeated one.
struct UniqueIDs {
    /// The last suffix that was tried for each id in use.
    private var suffixes: [String: Int] = [:]

    mutating func claim(_ wanted: String) -> String {
        var id = wanted
        while suffixes[id] != nil {
            suffixes[wanted, default: 1] += 1
            id = "\(wanted)-\(suffixes[wanted, default: 1])"
        }
        suffixes[id] = 1
        return id
    }
}

extension GeoPoint {
    /// The point to about 100 m, for messages.
    var rounded: GeoPoint {
        GeoPoint(latitude: latitude.rounded(decimals: 3), longitude: longitude.rounded(decimals: 3))
    }
}
