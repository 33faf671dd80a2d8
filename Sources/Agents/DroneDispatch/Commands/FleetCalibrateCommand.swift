import ApplicationKit
import ArgumentParser
import CommandKit
import DroneDispatchRules
import Settings

/// `stormo fleet calibrate`.
struct FleetCalibrateCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "calibrate", abstract: "Compare the energy model with measured flights, and fit it to them.",
        discussion: """
            FLIGHTS is a CSV file with a row for each flight: payload_g, and for take-off, cruise and landing the seconds and \
            watt-hours (takeoff_s, takeoff_wh, cruise_s, cruise_wh, landing_s, landing_wh). Agents use the fit with \
            --energy-model FILE.

              stormo fleet calibrate flights.csv --empty-mass 3.68 --save model.json
            """)

    @Argument(help: "The measured flights.") var flights: String
    @Option(help: "Mass of the drone with its battery and without a parcel, in kg.") var emptyMass = 3.68
    @Option(help: "Area that its rotors sweep, in m².") var rotorArea = 0.3425
    @Option(help: "Air density during the flights, in kg/m³.") var airDensity = 1.15
    @Option(help: "Write the fit into this file.") var save: String?
    @OptionGroup var format: OutputOptions

    func validate() throws {
        for (name, value) in [
            ("--empty-mass", emptyMass), ("--rotor-area", rotorArea), ("--air-density", airDensity),
        ] where !(value.isFinite && value > 0) {
            throw ValidationError("\(name) is a number above 0")
        }
    }

    func run() throws {
        let (measured, skipped) = try FlightFile.flights(path: flights, emptyMassKg: emptyMass)
        var settings = FleetSettings()
        // The model in force, for rotors of this size.
        let scale = (settings.fittedRotorAreaM2 / rotorArea).squareRoot()
        settings.takeOffPower.b1 *= scale
        settings.cruisePower.b1 *= scale
        settings.landingPower.b1 *= scale
        let before = EnergyFit(settings, airDensityKgPerM3: airDensity).error(measured)
        guard let fit = EnergyFit(measured, airDensityKgPerM3: airDensity) else {
            throw OrderFileError(path: flights, problem: "a fit needs flights with two different payloads at least")
        }
        let others = EnergyFit.errorOnOthers(measured, airDensityKgPerM3: airDensity)
        let model = EnergyModelFile(fit, rotorAreaM2: rotorArea)
        if let save { try Files.write(save, StoredJSON.encode(model) + Array("\n".utf8)) }
        func percent(_ share: Double) -> String { "\(Text.fixed(share * 100, digits: 1)) %" }
        let report = CalibrationReport(
            flights: measured.count, skipped: skipped, errorOfModel: before, errorOfFit: fit.error(measured),
            errorOnOtherFlights: others, model: model)
        format.print(
            report,
            lines: [
                "\(measured.count) flights" + (skipped > 0 ? ", \(skipped) rows without all numbers are left out" : ""),
                "mean error in energy",
                "  of the model in force              \(percent(before))",
                "  of a fit to these flights          \(percent(report.errorOfFit))",
                "  of fits on flights they never saw  \(others.map(percent) ?? "unknown: give more flights")",
            ] + (save.map { ["written to \($0): use it with --energy-model \($0)"] } ?? []))
    }
}

private struct CalibrationReport: Encodable, Sendable {
    let flights: Int
    let skipped: Int
    let errorOfModel: Double
    let errorOfFit: Double
    let errorOnOtherFlights: Double?
    let model: EnergyModelFile
}
