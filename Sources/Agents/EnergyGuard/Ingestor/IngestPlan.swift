import EnergyGuardRules
import JSON
import StormoClient
import Wire

/// What is to be written for a batch of records: decided at once, without looking at the cluster.
struct IngestPlan: Equatable {
    /// A record that is no reading.
    struct DeadRecord: Equatable {
        /// Its place in the batch.
        let index: Int
        /// Every bad field, or why it is no JSON.
        let reason: String
    }

    /// The newest reading of a floor.
    struct Newest: Equatable {
        let reading: Reading
        /// When it was received, ms since 1970; now where that is not known.
        let receivedMs: Int64
    }

    /// Readings in the order they came, without those that come again later in the batch with the same floor and time:
    /// they would be the same key.
    private(set) var readings: [Reading] = []

    /// The newest reading of each floor, in the order in which the floors first came.
    private(set) var newest: [Newest] = []

    /// What is not a reading.
    private(set) var dead: [DeadRecord] = []

    /// Readings that came twice in the batch.
    private(set) var duplicates = 0

    /// Decides about a batch of records, now.
    init(_ records: [PositionedRecord], _ settings: EnergyAgentSettings) {
        self.init(
            values: records.map(\.record.value), receivedMs: records.map { Int64(clamping: $0.record.timestampMs) },
            nowMs: EnergyTime.nowMs(), limits: settings.rules.reading)
    }

    /// Decides about the values of a batch of records.
    /// - Parameter receivedMs: when each was received, ms since 1970: one with a stamp ahead of that counts at that time, as it does
    ///   for the detector, and does not stand before the correct readings that follow. Left out, stamps are taken as they are.
    init(values: [[UInt8]], receivedMs: [Int64] = [], nowMs: Int64, limits: ReadingLimits) {
        struct Moment: Hashable {
            let piano: Int
            var timestampMs: Int64
        }
        var placeOfMoment: [Moment: Int] = [:]
        var placeOfFloor: [Int: Int] = [:]
        for (index, value) in values.enumerated() {
            do throws(EnergyInputError) {
                var reading = try Self.reading(value, nowMs: nowMs, limits: limits)
                var moment = Moment(piano: reading.piano, timestampMs: reading.timestampMs)
                if index < receivedMs.count, reading.timestampMs > receivedMs[index] {
                    moment.timestampMs = receivedMs[index]
                    // Several of them came together, and are no duplicates.
                    while placeOfMoment[moment] != nil { moment.timestampMs += 1 }
                    reading.timestampMs = moment.timestampMs
                }
                if let place = placeOfMoment[moment] {
                    readings[place] = reading
                    duplicates += 1
                } else {
                    placeOfMoment[moment] = readings.count
                    readings.append(reading)
                }
                let came = Newest(reading: reading, receivedMs: index < receivedMs.count ? receivedMs[index] : nowMs)
                if let place = placeOfFloor[reading.piano] {
                    if reading.timestampMs >= newest[place].reading.timestampMs { newest[place] = came }
                } else {
                    placeOfFloor[reading.piano] = newest.count
                    newest.append(came)
                }
            } catch {
                dead.append(DeadRecord(index: index, reason: error.description))
            }
        }
    }

    /// The reading in a record's value.
    static func reading(_ value: [UInt8], nowMs: Int64, limits: ReadingLimits) throws(EnergyInputError) -> Reading {
        let input = ReadingInput(try JSONValue(input: value))
        let problems = input.problems(nowMs: nowMs, limits: limits)
        guard let reading = input.reading, problems.isEmpty else { throw .invalid(problems) }
        return reading
    }
}
