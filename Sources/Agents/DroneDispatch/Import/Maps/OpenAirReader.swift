import DroneDispatchRules
import Glibc
import JSON
import Tables

/// Reads OpenAir, the text format of gliding instruments. Each record `AC` begins an airspace.
struct OpenAirReader {
    typealias Record = (line: Int, code: String, value: String)

    private static let nauticalMileM = 1_852.0
    /// An arc becomes chords that are at most this far from it, in metres.
    private static let arcToleranceM = 0.5
    /// Positions are rounded to seconds of arc and radii to tenths of a mile, so borders overshoot by up to this many metres.
    private static let faultMaxM = 200.0
    private static let cornersMax = 100_000
    /// Labels, pens, brushes, radio stations and transponder codes.
    private static let decorations: Set<String> = ["AT", "SP", "SB", "AF", "AG", "AX"]

    private var center: GeoPoint?
    private var hasOwnCenter = false
    private var isClockwise = true
    private var widthM: Double?
    private var border: [GeoPoint] = []
    private var airway: [GeoPoint] = []
    private var circles: [GeoFeature.Part] = []
    private var notes: Set<String> = []

    /// Returns nil for a text that has no airspace.
    static func features(in text: [UInt8]) throws(FileProblem) -> [GeoFeature]? {
        let lines = String(decoding: text, as: UTF8.self).split(
            omittingEmptySubsequences: false, whereSeparator: \.isNewline)
        var blocks: [[Record]] = [[]]
        for (index, line) in lines.enumerated() {
            let words = withoutComment(line).split(whereSeparator: \.isWhitespace)
            guard let code = words.first?.uppercased(), !decorations.contains(code) else { continue }
            if code == "AC" { blocks.append([]) }
            blocks[blocks.count - 1].append((index + 1, code, words.dropFirst().joined(separator: " ")))
        }
        guard blocks.dropFirst().contains(where: { $0.count > 1 }) else { return nil }
        if let stray = blocks[0].first(where: mayDraw) {
            throw FileProblem("line \(stray.line) comes before the first OpenAir record AC: begin a comment with *")
        }
        var reader = OpenAirReader()
        // A class alone only sets the pen for that class.
        return blocks.dropFirst().filter { $0.count > 1 }.enumerated().map { index, records in
            reader = OpenAirReader(center: reader.center)
            return reader.feature(number: index + 1, records)
        }
    }

    /// A semicolon begins a comment too, except in a name.
    private static func withoutComment(_ line: Substring) -> Substring {
        let isName = line.hasPrefix("AN")
        return line.prefix { $0 != "*" && $0 != "\u{1A}" && ($0 != ";" || isName) }
    }

    private static func isProperty(_ record: Record) -> Bool { record.code.count == 2 && record.code.hasPrefix("A") }

    /// Whether skipping a record could change a shape. The points after `TO` and `TC` draw terrain.
    private static func mayDraw(_ record: Record) -> Bool {
        let letters = record.code.prefix(while: \.isLetter)
        if letters.count <= 2, letters.hasPrefix("D") || letters.hasPrefix("V") { return true }
        return ["TO", "TC"].contains(letters) || !isProperty(record) && !roughPoints(in: record).isEmpty
    }

    /// Reads on after a fault, because the next airspace may keep this one's centre.
    private mutating func feature(number: Int, _ records: [Record]) -> GeoFeature {
        var fault: Record?
        var seen: Set<String> = []
        var isOneAirspace = true
        for record in records where border.count <= Self.cornersMax || record.code == "V" {
            if OpenAirProperties.names[record.code] != nil {
                // A second name or limit means that the AC of the next airspace is missing.
                if !seen.insert(record.code).inserted { (fault, isOneAirspace) = (fault ?? record, false) }
            } else if !Self.mayDraw(record) {
                notes.insert("its record \(record.code.prefix(20)) is not read, so it does not limit the area")
            } else if !read(record) {
                fault = fault ?? record
            }
        }
        let properties = OpenAirProperties.properties(
            of: records.filter(Self.isProperty), outline: isOneAirspace ? border : nil)
        let problem =
            fault.map { "line \($0.line) is not valid OpenAir here: \($0.code.prefix(20)) \($0.value.prefix(80))" }
            ?? (border.count > Self.cornersMax ? "it has more than \(Self.cornersMax) corners" : nil)
        var feature = GeoFeature(
            number: number, properties: properties, parts: problem.map { .failure(FileProblem($0)) } ?? .success(parts))
        feature.notes = notes.sorted()
        feature.faultMaxM = Self.faultMaxM
        if case .failure = feature.parts { feature.roughExtent = roughExtent(of: records.filter(Self.mayDraw)) }
        return feature
    }

    /// The box around all legible positions, widened by the largest legible radius.
    private func roughExtent(of records: [Record]) -> GeoBounds? {
        let miles = records.filter { ["DC", "DA"].contains($0.code) }.compactMap {
            Double($0.value.prefix(while: \.isNumber))
        }
        let points = records.flatMap(Self.roughPoints) + parts.flatMap(\.shape.outline)
        return GeoBounds(enclosing: points)?.widened(byM: (miles.max() ?? 0) * Self.nauticalMileM)
    }

    /// The positions in a faulty record, by their degrees and minutes.
    private static func roughPoints(in record: Record) -> [GeoPoint] {
        var (points, latitude, digits) = ([GeoPoint](), Double?.none, "")
        for character in "\(record.code) \(record.value.uppercased())" {
            guard character.isLetter else {
                digits.append(character)
                continue
            }
            let numbers = digits.split { !$0.isNumber }.compactMap { Double($0) }
            digits = ""
            guard numbers.count >= 2 else { continue }
            let degrees = (numbers[0] + min(1, numbers[1] / 60)) * ("SW".contains(character) ? -1 : 1)
            if "NS".contains(character) { latitude = degrees }
            if "EW".contains(character), let latitude {
                points.append(GeoPoint(latitude: latitude, longitude: degrees))
            }
        }
        return points.filter(\.isValid)
    }

    private var parts: [GeoFeature.Part] {
        var parts = circles
        if !border.isEmpty {
            parts.append(
                GeoFeature.Part(shape: border.count == 2 ? .line(border) : .polygon(GeoPolygon(border), holes: [])))
        }
        if !airway.isEmpty { parts.append(Self.part(.line(airway), radiusM: widthM.map { $0 / 2 })) }
        return parts
    }

    private static func part(_ shape: GeoFeature.Shape, radiusM: Double?) -> GeoFeature.Part {
        let texts = radiusM.map { [("radius_m", "\(Int($0.rounded(.up)))")] } ?? []
        return GeoFeature.Part(shape: shape, properties: FeatureProperties(texts: texts))
    }

    /// Returns false for a record that is unknown or malformed, or that lacks its centre.
    private mutating func read(_ record: Record) -> Bool {
        let values = record.value.split(separator: ",", maxSplits: record.code == "DB" ? 1 : .max)
        if !hasOwnCenter, ["DA", "DB", "DC"].contains(record.code) {
            notes.insert("it has no centre of its own (V X=), so it keeps the previous one")
        }
        switch record.code {
        case "V": return setVariable(record.value)
        case "DP", "DY":
            guard let point = Self.point(record.value[...]) else { return false }
            if record.code == "DP" { border.append(point) } else { airway.append(point) }
        case "DC":
            guard let center, let radiusM = Self.metres(record.value[...]) else { return false }
            circles.append(Self.part(.point(center), radiusM: radiusM))
        case "DA":
            let angles = values.dropFirst().compactMap(Self.number).filter { abs($0) <= 360 }
            guard let center, values.count == 3, angles.count == 2, let radiusM = Self.metres(values[0]) else {
                return false
            }
            border += arc(around: center, from: (angles[0], radiusM), to: (angles[1], radiusM))
        case "DB":
            let ends = values.compactMap(Self.point)
            guard let center, values.count == 2, ends.count == 2 else { return false }
            let polar: [Polar] = ends.map { (center.bearing(to: $0), center.distance(to: $0)) }
            border.append(ends[0])
            border += arc(around: center, from: polar[0], to: polar[1]).dropFirst().dropLast()
            border.append(ends[1])
        default: return false
        }
        return true
    }

    private mutating func setVariable(_ assignment: String) -> Bool {
        let sides = assignment.split(separator: "=", maxSplits: 1)
        // No later airspace may keep the centre from before a faulty one.
        if assignment.first?.uppercased() == "X" { (center, hasOwnCenter) = (nil, true) }
        guard sides.count == 2 else { return false }
        switch sides[0].first?.uppercased() {
        case "X":
            center = Self.point(sides[1])
            return center != nil
        case "D":
            isClockwise = sides[1].contains("+")
            return isClockwise != sides[1].contains("-")
        case "W":
            widthM = Self.metres(sides[1])
            return widthM != nil
        case let name: return name == "Z"
        }
    }

    private typealias Polar = (degrees: Double, radiusM: Double)

    private func arc(around center: GeoPoint, from: Polar, to: Polar) -> [GeoPoint] {
        let sign: Double = isClockwise ? 1 : -1
        let turn: Double = ((to.degrees - from.degrees) * sign + 720).truncatingRemainder(dividingBy: 360)
        let sweep: Double = turn == 0 ? 360 : turn
        let stepDegrees: Double = acos(1 - Self.arcToleranceM / max(10, from.radiusM, to.radiusM)) * 360 / Double.pi
        let count = Int((sweep / stepDegrees).rounded(.up))
        return (0...count).map { index in
            let share = Double(index) / Double(count)
            let metres: Double = from.radiusM + (to.radiusM - from.radiusM) * share
            return center.moved(byM: metres, bearing: from.degrees + sign * sweep * share)
        }
    }

    private static func number(_ text: Substring) -> Double? {
        let words = text.split(separator: " ")
        return words.count == 1 ? Double(words[0]) : nil
    }

    private static func metres(_ miles: Substring) -> Double? {
        number(miles).flatMap { $0 > 0 && $0 <= 500 ? $0 * nauticalMileM : nil }
    }

    /// Reads `45:03:56 N 007:40:25 E`. Minutes and seconds may have decimals. Words may follow, but no second position.
    private static func point(_ written: Substring) -> GeoPoint? {
        let text = written.uppercased()
        guard let middle = text.firstIndex(where: { $0 == "N" || $0 == "S" }),
            let end = text[middle...].firstIndex(where: { $0 == "E" || $0 == "W" }),
            roughPoints(in: (0, "", String(text[end...].dropFirst()))).isEmpty,
            let north = degrees(text[..<middle]),
            let east = degrees(text[middle..<end].dropFirst().drop { $0 == "," || $0 == " " })
        else { return nil }
        let point = GeoPoint(latitude: text[middle] == "S" ? -north : north, longitude: text[end] == "W" ? -east : east)
        return point.isValid ? point : nil
    }

    private static func degrees(_ text: Substring) -> Double? {
        let fields = text.split(separator: ":", omittingEmptySubsequences: false)
        let numbers = fields.compactMap(number).filter { $0 >= 0 }
        guard numbers.count == fields.count, numbers.count <= 3, numbers.dropFirst().allSatisfy({ $0 <= 60 }) else {
            return nil
        }
        return numbers.reversed().reduce(0.0) { $0 / 60 + $1 }
    }
}
