package import DroneDispatchRules
import Tables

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
        try OrderFileError.naming(path) {
            let source = try ByteSource(path: path)
            guard source.count <= bytesMax else {
                throw FileProblem("has \(source.count) bytes; at most \(bytesMax) are read")
            }
            let wanted = ["payload_g"] + phases.flatMap { ["\($0.name)_s", "\($0.name)_wh"] }
            let table = try Table(source, headers: [wanted])
            let columns = wanted.compactMap(table.column(named:))
            var flights: [MeasuredFlight] = []
            try table.scan(progress: { _ in }) { row in
                let numbers = columns.compactMap { $0.number(in: row) }
                guard table.problem(in: row) == nil, numbers.count == wanted.count, numbers.allSatisfy({ $0 >= 0 })
                else { return }
                var measured: [FlightPhase: MeasuredFlight.Phase] = [:]
                for (place, phase) in phases.enumerated() {
                    measured[phase.phase] = .init(seconds: numbers[1 + place * 2], wattHours: numbers[2 + place * 2])
                }
                flights.append(MeasuredFlight(massKg: emptyMassKg + numbers[0] / 1_000, phases: measured))
            }
            guard !flights.isEmpty else { throw FileProblem("no row holds a flight") }
            return (flights, table.rowCount - flights.count)
        }
    }
}
