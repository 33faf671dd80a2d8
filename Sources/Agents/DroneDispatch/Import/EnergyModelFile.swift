package import ApplicationKit
package import DroneDispatchRules
import FoundationEssentials

/// The power that measured drones take, as `stormo fleet calibrate` writes it and agents read it.
package struct EnergyModelFile: Codable, Sendable, Hashable {
    /// The coefficients of one phase, see ``PowerFit``.
    package struct Phase: Codable, Sendable, Hashable {
        /// What grows with mass.
        package var b1: Double
        /// What does not, watts.
        package var b0: Double
    }

    /// Power while climbing, cruising and descending.
    package var climb: Phase
    package var cruise: Phase
    package var descent: Phase
    /// Area of the rotors that were measured, m².
    package var rotorAreaM2: Double

    private enum CodingKeys: String, CodingKey {
        case climb, cruise, descent
        case rotorAreaM2 = "rotor_area_m2"
    }

    private static let bytesMax = 1 << 20

    /// The file of a fit.
    package init(_ fit: EnergyFit, rotorAreaM2: Double) {
        func phase(_ phase: FlightPhase) -> Phase {
            let power = fit.power[phase] ?? PowerFit(b1: 0, b0: 0)
            return Phase(b1: power.b1.rounded(decimals: 3), b0: power.b0.rounded(decimals: 3))
        }
        (climb, cruise, descent) = (phase(.climb), phase(.cruise), phase(.descent))
        self.rotorAreaM2 = rotorAreaM2
    }

    /// Reads a file.
    package init(path: String) throws(DocumentError) {
        let data: Data
        do { data = try Data(contentsOf: URL(filePath: path)) } catch {
            throw DocumentError(key: path, problem: "cannot be read: is it there, and may you read it?")
        }
        guard data.count <= Self.bytesMax else { throw DocumentError(key: path, problem: "it is no energy model") }
        self = try StoredJSON.decode(Self.self, from: Array(data), key: path)
        let numbers = [climb, cruise, descent].flatMap { [$0.b1, $0.b0] }
        guard numbers.allSatisfy(\.isFinite), climb.b1 > 0, cruise.b1 > 0, descent.b1 > 0, rotorAreaM2 > 0 else {
            throw DocumentError(key: path, problem: "b1 and rotor_area_m2 must be above zero")
        }
    }
}

extension FleetSettings {
    /// Goes by measured drones.
    package mutating func use(_ file: EnergyModelFile) {
        takeOffPower = PowerFit(b1: file.climb.b1, b0: file.climb.b0)
        cruisePower = PowerFit(b1: file.cruise.b1, b0: file.cruise.b0)
        landingPower = PowerFit(b1: file.descent.b1, b0: file.descent.b0)
        fittedRotorAreaM2 = file.rotorAreaM2
    }
}
