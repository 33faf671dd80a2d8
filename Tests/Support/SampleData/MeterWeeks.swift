/// Two weeks of electricity on three floors of an office in Rome, made up: from Monday 25 May 2026, ten in the morning, on.
///
/// No row is a measurement. How the load behaves follows what has been published:
/// - **Days and weeks**: the hourly schedules of offices in ASHRAE Standard 90.1 (also 10 CFR 434.513, table 513.2.b) for
///   people, and for lights and appliances.
/// - **Base load**: offices use more than half of their energy outside working hours (56 %: Masoso and Grobler 2010, *The dark
///   side of occupants' behaviour on building energy use*), since much is never switched off.
/// - **Voltage**: 230 V, within 10 % of it nearly always (EN 50160).
///
/// What makes it irregular: people who come earlier or later, compressors and ovens that switch, a holiday on a Tuesday with
/// a Monday on which many stay away, and the ``faults``.
package enum MeterWeeks {
    /// What a floor has.
    private struct Floor {
        let number: Int
        /// Never switched off, kW: servers, alarm, stand-by.
        let baseKw: Double
        /// Lights and appliances when everybody is there, kW.
        let fullKw: Double
        /// Cooling: what its compressor draws, kW, and how much of the time it runs by night and at the most by day.
        let cooling: (kw: Double, night: Double, day: Double)
        /// An oven at lunch, kW; none on most floors.
        let ovenKw: Double
        /// The register before the first reading, kWh.
        let registerKwh: Double
    }

    private static let floors = [
        Floor(number: 1, baseKw: 1.9, fullKw: 4.2, cooling: (1.8, 0.05, 0.55), ovenKw: 3.1, registerKwh: 48_211.4),
        Floor(number: 2, baseKw: 2.4, fullKw: 7.6, cooling: (2.6, 0.05, 0.70), ovenKw: 0, registerKwh: 91_760.9),
        Floor(number: 3, baseKw: 4.6, fullKw: 2.9, cooling: (2.2, 0.35, 0.75), ovenKw: 0, registerKwh: 120_038.2),
    ]

    /// Something that goes wrong at a floor's meter or its load.
    private enum Fault {
        /// The meter reports nothing.
        case silent
        /// It reports no power, and counts on.
        case zero
        /// It reports ten times the power.
        case tenfold
        /// The compressor does not stop.
        case cooling
        /// Lights and appliances were left on.
        case leftOn
        /// The grid gives so many volts more or less.
        case volts(Double)
    }

    /// The faults: a floor, or all; minutes since the first midnight; what it is.
    private static let faults: [(floor: Int?, minutes: Range<Int>, fault: Fault)] = [
        (1, at(1, 10, 42)..<at(1, 10, 44), .zero),
        (2, at(3, 14, 10)..<at(3, 14, 52), .silent),
        (nil, at(4, 16, 38)..<at(4, 16, 43), .volts(-31)),
        (2, at(4, 18, 0)..<at(5, 9, 30), .leftOn),
        (nil, at(6, 4, 6)..<at(6, 5, 20), .volts(19)),
        (1, at(7, 12, 20)..<at(7, 12, 22), .tenfold),
        (3, at(9, 2, 30)..<at(9, 11, 10), .cooling),
        (3, at(11, 9, 14)..<at(11, 9, 16), .zero),
    ]

    private static func at(_ day: Int, _ hour: Int, _ minute: Int) -> Int { day * 1_440 + hour * 60 + minute }

    /// Midnight in Rome before the first reading, ms since 1970: 2026-05-24T22:00:00Z.
    private static let midnightMs = 1_779_660_000_000
    /// The first minute: when everybody is there, so that a replay has something to show at once.
    private static let startMinute = 600
    private static let days = 14
    /// Time between two readings of a floor, in minutes.
    private static let interval = 2

    /// People who are there and appliances that run, in percent by hour, on working days and on Saturdays; on Sundays and
    /// holidays nobody comes, and as little runs as by night.
    private static let people = (
        working: [0, 0, 0, 0, 0, 0, 10, 20, 95, 95, 95, 95, 50, 95, 95, 95, 95, 30, 10, 10, 10, 10, 5, 5],
        saturday: [0, 0, 0, 0, 0, 0, 10, 10, 30, 30, 30, 30, 10, 10, 10, 10, 10, 5, 5, 0, 0, 0, 0, 0]
    )
    private static let appliances = (
        working: [5, 5, 5, 5, 5, 10, 10, 30, 90, 90, 90, 90, 80, 90, 90, 90, 90, 50, 30, 30, 20, 20, 10, 5],
        saturday: [5, 5, 5, 5, 5, 5, 10, 10, 30, 30, 30, 30, 15, 15, 15, 15, 15, 5, 5, 5, 5, 5, 5, 5], sunday: 5.0
    )

    /// How many come, against a usual working day: the second Monday lies between a Sunday and Republic Day.
    private static let presence: [Double] = [0.97, 1, 1.02, 1, 0.9, 1, 0, 0.5, 0, 1, 1.01, 0.88, 1, 0, 1]

    /// The weeks as a file of readings for the energy simulator's replay. Every seed gives others, and always the same ones.
    package static func csv(seed: UInt64) -> String {
        var meters = floors.map { Meter($0, seed: seed &+ UInt64($0.number)) }
        var grid = Grid(seed: seed)
        var lines = ["piano,sensore1_kwh,sensore2_kw,sensore3_corrente,sensore3_tensione,timestamp"]
        for minute in stride(from: startMinute, to: startMinute + days * 1_440, by: interval) {
            let volt = grid.volt(minute: minute)
            for index in meters.indices {
                if let line = meters[index].line(minute: minute, gridVolt: volt) { lines.append(line) }
            }
        }
        return lines.joined(separator: "\n") + "\n"
    }

    /// What runs of a schedule at a moment, as a share: from the middle of one hour to that of the next it changes evenly.
    private static func share(_ hours: [Int], minute: Double) -> Double {
        let hour = minute / 60 - 0.5
        let (before, part) = (hour.rounded(.down), hour - hour.rounded(.down))
        let (first, next) = (hours[(Int(before) + 24) % 24], hours[(Int(before) + 25) % 24])
        return (Double(first) + part * Double(next - first)) / 100
    }

    /// The voltage that the street gives: lower when the city cooks and works, and never still.
    private struct Grid {
        private var draws: Draws
        private var drift = 0.0

        init(seed: UInt64) { draws = Draws(seed: seed) }

        mutating func volt(minute: Int) -> Double {
            drift = 0.96 * drift + 0.45 * draws.normal()
            return 234.5 - 4.5 * MeterWeeks.share(MeterWeeks.appliances.working, minute: Double(minute % 1_440)) + drift
        }
    }

    /// A floor's meter and what it measures.
    private struct Meter {
        let floor: Floor
        private var draws: Draws
        private var registerKwh: Double
        private var isCooling = false
        private var isBaking = false
        // People who come and go move the load slowly, and one day is not like the other.
        private var wander = 0.0
        private var lateness = 0.0
        // Small appliances, each with the minutes that it still runs.
        private var running: [(kw: Double, minutes: Int)] = []

        init(_ floor: Floor, seed: UInt64) {
            self.floor = floor
            draws = Draws(seed: seed)
            registerKwh = floor.registerKwh
        }

        /// The reading of a minute; nil when the meter is silent.
        mutating func line(minute: Int, gridVolt: Double) -> String? {
            let faults = MeterWeeks.faults.filter { ($0.floor ?? floor.number) == floor.number && $0.minutes ~= minute }
            var power = draw(minute: minute, faults.map(\.fault))
            registerKwh += power * Double(MeterWeeks.interval) / 60
            var volt = gridVolt - 0.25 * power + 0.4 * draws.normal()
            // Clocks of meters are not to the second.
            let delayMs = floor.number * 900 + Int(draws.share() * 1_800)
            for fault in faults {
                switch fault.fault {
                case .silent: return nil
                case .zero: power = 0
                case .tenfold: power *= 10
                case .volts(let more): volt += more
                case .cooling, .leftOn: break
                }
            }
            // Three phases, and the power factor of a mixed office load.
            let ampere = power * 1_000 / (1.7320508075688772 * volt * 0.92)
            return [
                "\(floor.number)", decimals(registerKwh, 3), decimals(power, 3), decimals(ampere, 1), decimals(volt, 1),
                "\(MeterWeeks.midnightMs + minute * 60_000 + delayMs)",
            ].joined(separator: ",")
        }

        /// What the floor draws, kW.
        private mutating func draw(minute: Int, _ faults: [Fault]) -> Double {
            let (day, time) = (minute / 1_440, minute % 1_440)
            if time == 0 { lateness = 14 * draws.normal() }
            wander = 0.97 * wander + 0.016 * draws.normal()
            let isSaturday = day % 7 == 5
            let clock = min(1_439, max(0, Double(time) - lateness))
            let presence = MeterWeeks.presence[day]
            let here =
                presence
                * MeterWeeks.share(
                    isSaturday ? MeterWeeks.people.saturday : MeterWeeks.people.working, minute: clock)
            let schedule = isSaturday ? MeterWeeks.appliances.saturday : MeterWeeks.appliances.working
            let idle = MeterWeeks.appliances.sunday / 100
            var on = idle + presence * max(0, MeterWeeks.share(schedule, minute: clock) - idle)
            if faults.contains(where: { if case .leftOn = $0 { true } else { false } }) { on = max(on, 0.78) }
            let isStuck = faults.contains { if case .cooling = $0 { true } else { false } }
            return max(
                0.2,
                floor.baseKw * (1 + 0.012 * draws.normal()) + floor.fullKw * on * (1 + wander + 0.015 * draws.normal())
                    + cooling(time: time, people: here, isStuck: isStuck) + oven(time: time, people: here)
                    + small(people: here))
        }

        /// A compressor runs for some minutes and rests for some: the warmer and fuller the floor, the longer it runs.
        private mutating func cooling(time: Int, people: Double, isStuck: Bool) -> Double {
            // The sun has its part, most of it in the afternoon.
            let sun = max(0, 1 - abs(Double(time) - 900) / 420)
            let share = floor.cooling.night + (floor.cooling.day - floor.cooling.night) * (0.45 * people + 0.55 * sun)
            // Runs of about ten minutes: five readings.
            let ends = isCooling ? 0.2 * (1 - share) / 0.5 : 0.2 * share / 0.5
            if draws.share() < ends { isCooling.toggle() }
            return isCooling || isStuck ? floor.cooling.kw * (1 + 0.03 * draws.normal()) : 0
        }

        /// The canteen's oven heats, and keeps warm by switching.
        private mutating func oven(time: Int, people: Double) -> Double {
            guard floor.ovenKw > 0, (680..<830).contains(time), people > 0.2 else { return 0 }
            isBaking = time < 700 || draws.share() < 0.55
            return isBaking ? floor.ovenKw : 0.1
        }

        /// Kettles, coffee machines, vacuum cleaners: a few minutes each, and the more people the more of them.
        private mutating func small(people: Double) -> Double {
            running = running.map { ($0.kw, $0.minutes - MeterWeeks.interval) }.filter { $0.minutes > 0 }
            if draws.share() < 0.02 + 0.16 * people {
                running.append((draws.logNormal(median: 0.9, spread: 0.45), 2 + Int(draws.exponential(mean: 4))))
            }
            return running.reduce(0) { $0 + $1.kw }
        }
    }
}
