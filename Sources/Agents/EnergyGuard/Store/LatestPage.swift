import EnergyGuardRules
import JSON
import Wire

/// The newest readings of many floors in one document, so that a large building does not need a write for each reading. A floor whose
/// history is kept has a key of its own.
struct LatestPage: Equatable {
    private var newest: [Int: Reading] = [:]

    /// A page without readings.
    init() {}

    /// Reads a document: an array for each floor, with its number, kWh, kW, ampere, volt and the time in ms since 1970.
    init(parsing bytes: [UInt8]) throws(EnergyInputError) {
        guard case .array(let rows)? = try EnergyJSON.value(bytes)["readings"] else {
            throw .malformed("expected an object with readings")
        }
        for row in rows {
            guard case .array(let cells) = row, cells.count == 6 else {
                throw .malformed("expected six numbers of each floor, found \(row.kind)")
            }
            let numbers = cells.map { if case .number(let number) = $0 { number.double } else { Double.nan } }
            guard let piano = Int(exactly: numbers[0]), let timestampMs = Int64(exactly: numbers[5]) else {
                throw .malformed("expected six numbers of each floor")
            }
            newest[piano] = Reading(
                piano: piano, kwh: numbers[1], kw: numbers[2], amp: numbers[3], volt: numbers[4],
                timestampMs: timestampMs)
        }
    }

    /// The document, in the order of floors.
    func encoded() -> [UInt8] {
        var writer = JSONWriter(capacity: 32 + newest.count * 64)
        writer.object {
            $0.name("readings")
            $0.array {
                for (_, reading) in newest.sorted(by: { $0.key < $1.key }) {
                    $0.array {
                        $0.integer(reading.piano)
                        for value in [reading.kwh, reading.kw, reading.amp, reading.volt] { $0.double(value) }
                        $0.integer(reading.timestampMs)
                    }
                }
            }
        }
        return writer.bytes
    }

    /// The newest reading of a floor.
    subscript(floor floor: Int) -> Reading? {
        get { newest[floor] }
        set { newest[floor] = newValue }
    }
}

extension EnergyKeys {
    /// Neighbouring floors that share pages: who lists a thousand floors reads few of them.
    private static let floorsPerGroup = 1_000
    /// Pages of one group. A page's floors are in one partition where the topic has as many: then nobody else writes it.
    private static let pagesPerGroup: UInt64 = 8

    /// The document with the newest readings of this floor and others.
    static func latestPage(floor: Int) -> Key {
        let page = XXH64.hash(Array(String(floor).utf8)) % pagesPerGroup
        return Key("energy:latest:\(floor / floorsPerGroup):\(page)")
    }
}
