import DroneDispatchRules
import RealData
import Testing

@Suite("energy model")
struct EnergyTests {
    /// The settings under which the published flights were flown.
    static let measured: FleetSettings = {
        var settings = FleetSettings()
        settings.airDensityKgPerM3 = 1.15
        return settings
    }()

    /// Total power of the measured drone (3.715 kg) with a parcel of so many grams.
    func power(_ phase: FlightPhase, grams: Double) -> Double {
        EnergyModel(Self.measured).power(phase, massKg: 3.715 + grams / 1000, rotorAreaM2: 0.3425)
    }

    // Means over 120 measured flights (Rodrigues et al. 2021): 470, 518, 564 W in cruise, +0.19 W per gram.
    @Test func cruisePowerMatchesTheMeasuredFlights() {
        #expect(abs(power(.cruise, grams: 0) - 470) < 3)
        #expect(abs(power(.cruise, grams: 250) - 518) < 3)
        #expect(abs(power(.cruise, grams: 500) - 564) < 3)
        let perGram = (power(.cruise, grams: 500) - power(.cruise, grams: 0)) / 500
        #expect(abs(perGram - 0.19) < 0.01)
    }

    // Means of the same flights by phase and payload, from the flights' own seconds and watt-hours.
    @Test func takeOffAndLandingPowerMatchTheMeasuredFlights() {
        for (grams, takeOff, landing) in [(0.0, 544.3, 444.5), (250, 593.0, 497.3), (500, 656.3, 544.4)] {
            #expect(abs(power(.climb, grams: grams) - takeOff) < 0.01 * takeOff)
            #expect(abs(power(.descent, grams: grams) - landing) < 0.01 * landing)
        }
    }

    /// All flights that were measured: seconds and watt-hours of take-off, cruise and landing.
    @Test(.enabled(if: RealData.has("drone-flights"), Comment(rawValue: RealData.hint)))
    func energyOfWholeFlightsIsWithinTenPercent() throws {
        let flights = try RealData.rows("drone-flights/flights_summary.csv")
        #expect(flights.count >= 100)
        for flight in flights {
            func number(_ column: String) throws -> Double {
                try #require(flight[column].flatMap { Double($0) }, "\(column)")
            }
            var (predicted, spent) = (0.0, 0.0)
            for (phase, name) in [(FlightPhase.climb, "takeoff"), (.cruise, "cruise"), (.descent, "landing")] {
                predicted += try number("\(name)_s") * power(phase, grams: number("payload_g")) / 3_600
                spent += try number("\(name)_wh")
            }
            #expect(abs(predicted - spent) < 0.1 * spent, "\(flight): predicted \(predicted) Wh")
        }
    }

    // The published consumption per kilometre is power over the speed over ground that was really made, which turns and
    // braking hold below the speed set: 8 m/s gave 6.6 m/s, so 19.7, 21.5 and 24.0 Wh/km for the three payloads.
    @Test func consumptionPerKilometreMatchesAtTheSpeedMade() {
        for (grams, wattHoursPerKm) in [(0.0, 19.7), (250, 21.5), (500, 24.0)] {
            let predicted = power(.cruise, grams: grams) / 6.6 / 3.6
            #expect(abs(predicted - wattHoursPerKm) < 0.03 * wattHoursPerKm)
        }
    }

    // Time and energy of 3 km legs computed apart from this code, with the default air density of 1.2 kg/m³.
    @Test func legsCostWhatTheTripModelSays() {
        let model = EnergyModel(FleetSettings())
        let light = model.leg(.light, distanceM: 3_000, payloadKg: 0.5)
        #expect(abs(light.durationMs - 268_285.714) < 0.01)
        #expect(abs(light.energyWh - 50.632956) < 1e-5)
        #expect(abs(model.leg(.medium, distanceM: 3_000, payloadKg: 5).energyWh - 127.044810) < 1e-5)
        #expect(abs(model.leg(.heavy, distanceM: 3_000, payloadKg: 30).energyWh - 879.129076) < 1e-5)
    }

    @Test func standingAtTheTargetCostsNothingAndHoveringAboveItOnlyTheLanding() {
        let model = EnergyModel(FleetSettings())
        let none = model.leg(.light, distanceM: 0, payloadKg: 1)
        #expect(none.durationMs == 0 && none.energyWh == 0)
        let landing = model.leg(.light, distanceM: 0, payloadKg: 0, altitudeM: 60)
        #expect(landing.durationMs == 30_000)
        #expect(abs(landing.energyWh - model.power(.light, .descent, payloadKg: 0) * 30 / 3600) < 1e-9)
        let airborne = model.leg(.light, distanceM: 1_000, payloadKg: 0, altitudeM: 60)
        #expect(airborne.durationMs < model.leg(.light, distanceM: 1_000, payloadKg: 0).durationMs)
    }

    @Test func powerGrowsWithThePayloadAndTheHeavyClassHoversAsLongAsItsMakersSay() {
        let model = EnergyModel(FleetSettings())
        for type in [ClassProfile.light, .medium, .heavy] {
            #expect(model.power(type, .cruise, payloadKg: 1) > model.power(type, .cruise, payloadKg: 0))
        }
        let minutes = 60 * FleetSettings().heavy.batteryWh / model.power(.heavy, .cruise, payloadKg: 30)
        #expect((16...19).contains(minutes))
        #expect(model.power(.climb, massKg: 0, rotorAreaM2: 1) >= 0)
        #expect(model.power(.descent, massKg: 0, rotorAreaM2: 1) == 0)
    }

    @Test func percentAndWattHoursAreInverse() {
        let model = EnergyModel(FleetSettings())
        #expect(model.percent(.medium, wattHours: 78) == 10)
        #expect(model.wattHours(.medium, percent: 10) == 78)
    }

    @Test func settingsThatMakeNoSenseAreReported() {
        #expect(FleetSettings().problem() == nil)
        var settings = FleetSettings()
        settings.light.batteryWh = 0
        #expect(settings.problem()?.contains("battery of the light class is 0.0") == true)
        settings = FleetSettings()
        settings.reservePercent = 100
        #expect(settings.problem()?.contains("reserve is 100.0 %") == true)
        settings = FleetSettings()
        settings.climbSpeedMps = .nan
        #expect(settings.problem()?.contains("climb speed") == true)
    }
}
