import JSON
import Testing

@testable import EnergyGuard
@testable import EnergyGuardRules

extension EngineProbe {
    /// Evaluates a reading that has only the given values. The state is stored and read back first, as after a restart.
    fileprivate mutating func send(
        minute: Int64, kw: Double? = nil, volt: Double? = nil, volts: [Double?] = [], amps: [Double?] = [],
        kws: [Double?] = [], receivedAt: Int64? = nil
    ) throws -> [Alert] {
        if let state = engine.state(floor: 1) {
            engine.restore(try JSONDocument.decode(FloorState.self, from: JSONDocument.encode(state)), floor: 1)
        }
        let phases =
            volts.map { Reading.Phase(volt: $0) } + amps.map { Reading.Phase(amp: $0) }
            + kws.map { Reading.Phase(kw: $0) }
        let reading = Reading(
            piano: 1, kwh: 100, kw: kw, volt: volt, phases: phases, timestampMs: Self.start + minute * 60_000)
        return engine.handle(reading, rules: rules, nowMs: Self.start + (receivedAt ?? minute) * 60_000).alerts
    }

    /// Sends one power a minute, and returns the changes as `MINUTE TYPE CAUSE`.
    fileprivate mutating func story(from first: Int64 = 0, kw values: [Double?]) throws -> [String] {
        try zip(first..., values).flatMap { minute, kw in
            try send(minute: minute, kw: kw).story.map { "\(minute) \($0)" }
        }
    }
}

@Suite struct LimitRuleTests {
    private var probe = EngineProbe()

    @Test mutating func aLowerLimitHasHysteresisAndEndsWhenItIsRemoved() throws {
        #expect(try probe.story(kw: [0, -4]) == [])
        probe.rules.thresholds.perFloor[1, default: FloorThresholds()].kwMin = 2
        #expect(try probe.story(from: 2, kw: [2, 1.9, 2.05, 2.1]) == ["3 kw_under began", "5 kw_under resolved"])
        #expect(try probe.story(from: 10, kw: [-3, -3, -3]) == ["10 kw_under began"])
        probe.rules.thresholds.perFloor = [:]
        #expect(try probe.story(from: 13, kw: [-3]) == ["13 kw_under resolved"])
    }

    @Test mutating func aNegativeLowerLimitBoundsTheExport() throws {
        probe.rules.thresholds.standard.kwMin = -10
        #expect(try probe.story(kw: [-10, -10.5, -9.8, -9.4]) == ["1 kw_under began", "3 kw_under resolved"])
    }

    @Test mutating func aDurationNeedsAnUnbrokenRunAndTheAlertBeginsWithIt() throws {
        probe.rules.thresholds.standard.minutes[.kw] = 3
        // 9.9 is within the limit, although not by the hysteresis.
        #expect(try probe.story(kw: [5, 30, 12, 12, 9.9, 12, 12, 12]) == [])
        let alert = try #require(try probe.send(minute: 8, kw: 12).first)
        #expect(alert.timestampMs == EngineProbe.start + 5 * 60_000 && alert.finding.value == 12)
        #expect(try probe.story(from: 9, kw: [9.9, 12, 5]) == ["11 kw_over resolved"])
    }

    @Test mutating func missingValuesNeitherConfirmNorEndABreach() throws {
        probe.rules.thresholds.standard.minutes[.kw] = 2
        probe.rules.thresholds.standard.kwMin = 1
        #expect(try probe.story(kw: [5, 12, nil, nil]) == [])
        #expect(probe.wait(4 * 60) == [])
        #expect(try probe.story(from: 4, kw: [12, nil, nil, 5]) == ["4 kw_over began", "7 kw_over resolved"])
    }

    @Test mutating func anOutageDoesNotCountButARareValueDoes() throws {
        probe.rules.thresholds.standard.minutes[.kw] = 5
        #expect(try probe.story(kw: [5, 5, 12]) == [])
        #expect(try probe.story(from: 120, kw: [12, 12, 5]) == [])
        let quarterly: [Double?] = (0...30).map { $0 % 15 == 0 ? 12 : nil }
        #expect(try probe.story(from: 123, kw: quarterly) == ["153 kw_over began"])
    }

    @Test mutating func lateReadingsNeedTheDurationToo() throws {
        probe.rules.thresholds.standard.minutes[.kw] = 2
        #expect(try probe.story(from: 58, kw: [5, 5, 5]) == [])
        let counts = try (10...12).map { try probe.send(minute: $0, kw: 12, receivedAt: 61).count }
        #expect(counts == [0, 0, 1])
    }

    @Test mutating func aSagOnOnePhaseIsNamedAndEndsOnlyWithThatPhase() throws {
        #expect(try probe.send(minute: 0, volts: [230, 231, 229]) == [])
        // The mean, 220 V, is within the limits.
        let alerts = try probe.send(minute: 1, volts: [235, 190, 235])
        #expect(alerts.story == ["volt_under began"])
        let document = try AlertDocument(stored: JSONValue(input: AlertDocument(try #require(alerts.first)).encoded()))
        #expect(document.phases == [.l2] && document.value == 190 && document.threshold == 207)
        #expect(try probe.send(minute: 2, volts: [230, nil, 230]) == [])
        #expect(try probe.send(minute: 3, volt: 230) == [])
        #expect(try probe.send(minute: 4, volts: [200, 230, 230]) == [])
        #expect(try probe.send(minute: 5, volts: [nil, 230, 230]) == [])
        #expect(try probe.send(minute: 6, volts: [230]).story == ["volt_under resolved"])
    }

    @Test mutating func aPhaseHasItsOwnLimitOrTheFloors() throws {
        probe.rules.thresholds.standard.phases = [.l3: [.amp: 16, .kw: 2], .l1: [.voltMin: 0]]
        #expect(try probe.send(minute: 0, amps: [30, 30, 16]) == [])
        #expect(try probe.send(minute: 1, volts: [0, 230, 230]) == [])
        let current = try #require(try probe.send(minute: 2, amps: [33, 30, -20]).first).finding
        #expect(current.phases == [.l1, .l3] && current.value == 20 && current.threshold == 16)
        #expect(try probe.send(minute: 3, kws: [7, 1, 1]) == [])
        #expect(try probe.send(minute: 4, kws: [1, 1, 3]).map(\.finding.phases) == [[.l3]])
    }

    @Test mutating func eachPhaseHasItsOwnDuration() throws {
        probe.rules.thresholds.standard.minutes[.voltMin] = 2
        let volts: [[Double?]] = [[190, 230], [190, 230], [230, 190], [230, 190], [230, 190]]
        #expect(try zip(0..., volts).map { try probe.send(minute: $0, volts: $1).count } == [0, 0, 0, 0, 1])
    }

    @Test func anAlertStoredByTheReleaseStaysUntilItsValueIsBack() throws {
        let stored = """
            {"episode":{"finding":{"severity":"warning","threshold":10,"value":12},"notified":"warning",\
            "notifiedMs":1716116592000,"notifiedValue":12,"revision":1,"startedMs":1716116592000},\
            "notified":"warning","notified_ms":1716116592000}
            """
        var (probe, state) = (probe, FloorState())
        state[.kwOver] = try JSONDocument.decode(AlertCondition.self, from: Array(stored.utf8))
        probe.engine.restore(state, floor: 1)
        probe.rules.thresholds.standard.minutes[.kw] = 30
        #expect(try probe.story(from: 1, kw: [nil, 9.9, 12, 5]) == ["4 kw_over resolved"])
    }

    @Test func anIdleDayHasNoReminder() {
        let finding = Alert.Finding(value: 1, severity: .info)
        let counts = [AlertType.idleDay, .kwOver].map { type in
            var condition = AlertCondition()
            return (Int64(0)...10).count { hour in
                condition.handle(
                    .beyond(finding), atMs: hour * 3_600_000, subject: (1, type), isSilenced: false,
                    settings: NotificationSettings()) != nil
            }
        }
        #expect(counts == [1, 3])
    }
}

@Suite struct ThresholdsDocumentTests {
    private static let five = #""amp":32,"dkwh":0.2,"kw":10,"volt_max":253,"volt_min":207"#

    private func parse(_ text: String) throws(EnergyInputError) -> Thresholds {
        try ThresholdsDocument.parse(JSONValue(input: Array(text.utf8)))
    }

    private func badFields(standard: String = "", floor: String = "", top: String = "") -> [String] {
        do throws(EnergyInputError) {
            _ = try parse(#"{"default":{\#(Self.five)\#(standard)},"per_floor":{"3":{\#(floor)}}\#(top)}"#)
            return []
        } catch {
            guard case .invalid(let problems) = error else { return ["malformed"] }
            return problems.map(\.field)
        }
    }

    @Test func theStoredFormOfEarlierReleasesIsRead() throws {
        let served = """
            {"default":{"amp":32,"dkwh":0.2,"for_minutes":{"kw":10},"kw":10,"phases":{"L2":{"amp":16}},"volt_max":253,\
            "volt_min":207},"per_floor":{"3":{"for_minutes":{"kw_min":15},"kw":4,"kw_min":0.5,"phases":{"L2":{"kw":2}}}}}
            """
        let stored = """
            {"added":{"default":{"for_minutes":{"kw":10},"phases":{"L2":{"amp":16}}},"per_floor":{"3":{"for_minutes":\
            {"kw_min":15},"kw_min":0.5,"phases":{"L2":{"kw":2}}}}},"default":{\(Self.five)},"per_floor":{"3":{"kw":4}},"version":2}
            """
        let thresholds = try parse(served)
        #expect(String(decoding: try ThresholdsDocument(thresholds).encoded(), as: UTF8.self) == served)
        #expect(try parse(stored) == thresholds)
        let third = thresholds.effective(floor: 3)
        #expect(third.minutes == [.kw: 10, .kwMin: 15] && third.phases == [.l2: [.amp: 16, .kw: 2]])
    }

    @Test func badAdditionsAreNamed() {
        #expect(badFields(top: #","version":3"#) == ["version"])
        #expect(badFields(standard: #","kw_min":10,"amp_min":-1"#) == ["default.amp_min", "default.kw_min"])
        #expect(badFields(standard: #","kw_min":5"#, floor: #""kw":4"#) == ["per_floor.3.kw"])
        #expect(badFields(floor: #""for_minutes":5"#) == ["per_floor.3.for_minutes"])
        #expect(
            badFields(floor: #""for_minutes":{"kw":-1,"amps":1}"#) == [
                "per_floor.3.for_minutes.amps", "per_floor.3.for_minutes.kw",
            ])
        #expect(
            badFields(floor: #""phases":{"L4":{},"L1":{"dkwh":1},"L2":{"volt_min":260}}"#)
                == ["per_floor.3.phases.L4", "per_floor.3.phases.L1.dkwh", "per_floor.3.phases.L2.volt_min"])
    }
}
