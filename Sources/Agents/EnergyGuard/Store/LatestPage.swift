import ApplicationKit
import EnergyGuardRules
import JSON
import Wire

/// The newest readings of many floors in one document, so that a large building does not need a write for each reading. A floor whose
/// history is kept has a key of its own.
struct LatestPage: Equatable, StoredDocument {
    private var newest: [Int: Reading] = [:]

    /// A page without readings.
    init() {}

    /// Reads a document. `readings` has an array for each complete reading: floor, kWh, kW, ampere, volt and the time in ms since
    /// 1970. `detailed` has the documents of readings that such an array cannot hold; release 0.1.0 ignores that member.
    init(storedBytes bytes: [UInt8]) throws(EnergyInputError) {
        let page = try JSONValue(input: bytes)
        guard case .array(let rows)? = page["readings"] else {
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
        guard case .array(let documents)? = page["detailed"] else { return }
        for document in documents {
            let input = ReadingInput(document)
            guard let reading = input.reading else { throw .invalid(input.problems) }
            newest[reading.piano] = reading
        }
    }

    /// The document, in the order of floors.
    func storedBytes() -> [UInt8] {
        var writer = JSONWriter(capacity: 32 + newest.count * 64)
        let readings = newest.values.sorted { $0.piano < $1.piano }
        writer.object {
            $0.name("readings")
            $0.array {
                for reading in readings where reading.isComplete {
                    $0.array {
                        $0.integer(reading.piano)
                        for case let value? in [reading.kwh, reading.kw, reading.amp, reading.volt] { $0.double(value) }
                        $0.integer(reading.timestampMs)
                    }
                }
            }
            let detailed = readings.filter { !$0.isComplete || $0.exportedKwh != nil || !$0.phases.isEmpty }
            guard !detailed.isEmpty else { return }
            $0.name("detailed")
            $0.array { for reading in detailed { $0.raw(ReadingDocument(reading).encoded()) } }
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
