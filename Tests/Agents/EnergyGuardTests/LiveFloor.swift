import EnergyGuardRules
import Wire

@testable import EnergyGuard

/// One floor that is evaluated, stored and learned as a detector does it.
struct LiveFloor {
    /// 2024-02-12T00:00:00Z, a Monday. Clocks in Europe change on day 48.
    static let monday: Int64 = 1_707_696_000_000

    var rules = BuildingRules()
    private(set) var learned: LearnedBaseline?
    /// Every change of every alert.
    private(set) var alerts: [AlertDocument] = []
    private let settings: EnergyAgentSettings
    private var memory: DetectorMemory

    init(zone: CivilZone = .utc, learned: LearnedBaseline? = nil) {
        var settings = EnergyAgentSettings()
        settings.rules.baseline.zone = zone
        (self.settings, self.learned) = (settings, learned)
        memory = DetectorMemory(partition: 0, settings: settings)
        memory.load(StoredFloor(floor: 1, version: nil))
    }

    /// Evaluates a batch of readings of floor 1, each received at its own time.
    mutating func evaluate(_ readings: some Collection<Reading>) {
        let batch = readings.map {
            ReceivedReading(reading: $0, receivedMs: $0.timestampMs, isHistory: false, offset: 0)
        }
        var baselines = memory.missingBaselines(for: batch[...]).mapValues { _ in learned }
        for received in batch {
            memory.evaluate(received, rules: rules, baselines: &baselines, nowMs: batch[batch.count - 1].receivedMs)
        }
        alerts += memory.beginStore(1).alerts
        for delivery in memory.finishStore(1, version: .zero) {
            if case .learn(let observations, let past, _) = delivery {
                learned = LearnedBaseline.adding(observations, past: past, to: learned, settings.rules)
            }
            _ = memory.finishDelivery(delivery, floor: 1, baseline: learned)
        }
    }

    /// The readings of an office that draws 6 kW from eight to six on working days and 1 kW otherwise, with noise. `change` gets the day
    /// since ``monday``, with its fraction, and that power.
    static func office(
        days: Range<Int>, everyMinutes: Int, zone: CivilZone = .utc, weekend: [Int] = [5, 6],
        _ change: (_ day: Double, _ kw: Double) -> Double = { $1 }
    ) -> [Reading] {
        var random = SplitMix64(seed: 1)
        var kwh = 0.0
        return stride(from: days.lowerBound * 1_440, to: days.upperBound * 1_440, by: everyMinutes).map { minute in
            let atMs = monday + Int64(minute) * 60_000
            let place = Baseline.Place(ms: atMs, zone: zone)
            let isOpen = !weekend.contains(place.weekday) && (16..<36).contains(place.slot)
            let kw = change(Double(minute) / 1_440, (isOpen ? 6 : 1) * Double.random(in: 0.92...1.08, using: &random))
            kwh += kw * Double(everyMinutes) / 60
            return Reading(piano: 1, kwh: kwh, kw: kw, amp: kw * 3, volt: 230, timestampMs: atMs)
        }
    }

    /// The day since ``monday`` on which an alert began.
    static func day(of alert: AlertDocument) -> Int { Int((alert.timestampMs - monday) / 86_400_000) }
}
