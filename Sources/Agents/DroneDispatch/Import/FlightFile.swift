import CSV
package import DroneDispatchRules
import FoundationEssentials

/// Measured flights as a CSV file: `payload_g` and, for each of `takeoff`, `cruise` and `landing`, its `_s` and `_wh`.
package enum FlightFile {
    private static let phases: [(phase: FlightPhase, name: String)] = [
        (.climb, "takeoff"), (.cruise, "cruise"), (.descent, "landing"),
    ]
    private static let bytesMax = 64 << 20

    /// Reads a file of flights of a drone that weighs `emptyMassKg` without a parcel. Rows without these numbers are counted.
    package static func flights(
        path: String, emptyMassKg: Double
    ) throws(OrderFileError) -> (flights: [MeasuredFlight], skipped: Int) {
        let data: Data
        do { data = try Data(contentsOf: URL(filePath: path)) } catch {
            throw OrderFileError(path: path, problem: "cannot be read: is it there, and may you read it?")
        }
        guard data.count <= bytesMax else {
            throw OrderFileError(path: path, problem: "has \(data.count) bytes; at most \(bytesMax) are read")
        }
        let wanted = ["payload_g"] + phases.flatMap { ["\($0.name)_s", "\($0.name)_wh"] }
        let table: CSVTable
        do throws(CSVError) { table = try CSVTable(Array(data), headers: [wanted]) } catch {
            throw OrderFileError(path: path, problem: error.description)
        }
        let columns = table.columns(wanted)
        var flights: [MeasuredFlight] = []
        for row in table.rows where row.problem == nil {
            let numbers = columns.compactMap { row.number($0) }
            guard numbers.count == columns.count, numbers.allSatisfy({ $0 >= 0 }) else { continue }
            var measured: [FlightPhase: MeasuredFlight.Phase] = [:]
            for (place, phase) in phases.enumerated() {
                measured[phase.phase] = .init(seconds: numbers[1 + place * 2], wattHours: numbers[2 + place * 2])
            }
            flights.append(MeasuredFlight(massKg: emptyMassKg + numbers[0] / 1_000, phases: measured))
        }
        guard !flights.isEmpty else { throw OrderFileError(path: path, problem: "no row holds a flight") }
        return (flights, table.rows.count - flights.count)
    }
}
