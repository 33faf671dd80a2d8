import EnergyGuardRules
import Foundation
import Testing

/// The state machine of alerts, on limits.
@Suite struct AlertEngineTests {
    /// Feeds powers, `step` seconds apart, and gives for each reading why `kw_over` changed.
    private func power(_ powers: [Double], step: Int64 = 60) -> [String] {
        var probe = EngineProbe()
        return powers.enumerated().map { index, kw in
            probe.read(Int64(index) * step, kw: kw).first { $0.type == .kwOver }?.cause.rawValue ?? "-"
        }
    }

    @Test func anExcessIsOneAlertUntilItIsOver() {
        #expect(power([9, 11, 12, 13, 9, 11, 9]) == ["-", "began", "-", "-", "resolved", "began", "resolved"])
    }

    @Test func theLimitItselfIsAllowed() {
        #expect(power([10, 10, 10.001]) == ["-", "-", "began"])
        var probe = EngineProbe()
        probe.rules.thresholds.standard = FloorThresholds(kw: 10, amp: 32, voltMin: 207, voltMax: 253, dkwh: 0.25)
        _ = probe.read(0)
        #expect(probe.read(60, kw: 10, amp: 32, volt: 253, kwh: 100.25).isEmpty)
        #expect(probe.read(120, kw: 10, amp: 32, volt: 207, kwh: 100.5).isEmpty)
        #expect(
            probe.read(180, kw: 10.0.nextUp, amp: 32.0.nextUp, volt: 253.0.nextUp, kwh: 100.7501).story
                == ["kw_over began", "amp_over began", "volt_over began", "dkwh_over began"])
    }

    @Test func noiseAroundTheLimitIsOneAlert() {
        // Back only at 9.5 kW (5 % below): 9.51 does not end the excess, 9.5 does.
        #expect(power([10.1, 9.9, 10.1, 9.51, 10.1]) == ["began", "-", "-", "-", "-"])
        #expect(power([10.1, 9.5, 10.1]) == ["began", "resolved", "began"])
    }

    @Test func whatBecomesWorseIsNotifiedAgainUnderTheSameName() throws {
        var probe = EngineProbe()
        let first = try #require(probe.read(0, kw: 10.5).first)
        #expect(first.finding.severity == .info && probe.read(30, kw: 10.7).isEmpty)
        let second = try #require(probe.read(60, kw: 45).first)
        #expect(second.cause == .escalated && second.finding.severity == .critical && second.finding.value == 45)
        #expect(second.id == first.id && second.revision == 2)
        // The worst is what is reported at the end.
        let end = try #require(probe.read(90, kw: 3).first)
        #expect(end.cause == .resolved && end.finding.value == 45 && end.resolvedMs == EngineProbe.start + 90_000)
    }

    @Test func anEqualAlertShortlyAfterIsTheSameOne() {
        // The second excess falls into the minute after the first notification, and lasts.
        #expect(
            power([11, 9, 11, 11, 11, 11, 11], step: 10)
                == ["began", "resolved", "reopened", "-", "-", "-", "began"])
        #expect(
            power([11, 9, 11, 9, 9, 9, 9], step: 10) == ["began", "resolved", "reopened", "resolved", "-", "-", "-"])
        var probe = EngineProbe()
        let alerts = [20.0, 2, 12, 2, 11].enumerated().flatMap { probe.read(Int64($0) * 10, kw: $1) }
        #expect(Set(alerts.map(\.id)).count == 1 && alerts.map(\.revision) == [1, 2, 3, 4, 5])
        #expect(alerts.last?.finding.value == 20)
    }

    @Test func aLoadThatGoesUpAndDownInASilenceIsOneAlert() {
        var probe = EngineProbe()
        probe.rules.silences = [Silence(piano: 1, untilMs: EngineProbe.start + 600_000, comment: "works")]
        let alerts = (0..<100).flatMap { probe.read($0 * 5, kw: $0.isMultiple(of: 2) ? 12 : 3) }
        #expect(alerts.count == 100 && Set(alerts.map(\.id)).count == 1)
        #expect(alerts.map(\.cause).allSatisfy { [.silenced, .reopened, .resolved].contains($0) })
        // It lasts when the silence is over.
        #expect(probe.read(599, kw: 12).map(\.cause) == [.silenced])
        #expect(probe.read(601, kw: 12).map(\.cause) == [.began])
    }

    @Test func anOverloadShortlyAfterASmallExcessIsNotifiedAtOnce() {
        // 11 kW, 3 kW after 10 s, then 45 kW from second 40 on.
        var probe = EngineProbe()
        #expect(probe.read(0, kw: 11).story == ["kw_over began"])
        #expect(probe.read(10, kw: 3).story == ["kw_over resolved"])
        let overload = probe.read(40, kw: 45)
        #expect(overload.story == ["kw_over began"] && overload.first?.finding.severity == .critical)
    }

    @Test func whatOutlastsASilenceIsNotifiedWhenItEnds() {
        var probe = EngineProbe()
        probe.rules.silences = [Silence(piano: 1, untilMs: EngineProbe.start + 5_000, comment: "works")]
        #expect(probe.read(2, kw: 18).story == ["kw_over silenced"])
        #expect(probe.read(4, kw: 18).isEmpty)
        #expect(probe.read(6, kw: 18).story == ["kw_over began"])
        #expect(probe.read(8, kw: 18).isEmpty)
    }

    @Test func theEndOfASilenceNeedsNoReading() {
        var probe = EngineProbe()
        probe.rules.silences = [Silence(untilMs: EngineProbe.start + 5_000, comment: "works")]
        #expect(probe.read(2, kw: 18).story == ["kw_over silenced"])
        #expect(probe.wait(4).isEmpty)
        #expect(probe.wait(6).story == ["kw_over began"])
    }

    @Test func theEndOfAWindowNeedsNoReading() {
        var probe = EngineProbe()
        #expect(
            [probe.read(0, kw: 20), probe.read(1, kw: 2)].map(\.story) == [["kw_over began"], ["kw_over resolved"]])
        #expect(probe.read(2, kw: 20).story == ["kw_over reopened"])
        #expect(probe.wait(50).isEmpty)
        #expect(probe.wait(61).story == ["kw_over began"])
    }

    @Test func whatBecomesWorseDuringASilenceIsNotifiedWhenItEnds() throws {
        var probe = EngineProbe()
        #expect(probe.read(0, kw: 11).story == ["kw_over began"])
        probe.rules.silences = [Silence(piano: 1, untilMs: EngineProbe.start + 5_000, comment: "works")]
        #expect(probe.read(2, kw: 45).isEmpty)
        #expect(try #require(probe.engine.state(floor: 1)).hasWaitingAlerts)
        let alerts = probe.wait(6)
        #expect(alerts.story == ["kw_over escalated"] && alerts.first?.finding.value == 45)
    }

    @Test func alertsOfOneSecondHaveNamesOfTheirOwn() {
        var settings = EnergySettings()
        settings.notifications.suppressMs = 0
        var probe = EngineProbe(settings: settings)
        func read(_ ms: Int64, _ kw: Double) -> [Alert] {
            let atMs = EngineProbe.start + ms
            return probe.engine.handle(
                Reading(piano: 1, kwh: 100, kw: kw, amp: 1, volt: 230, timestampMs: atMs), rules: probe.rules,
                nowMs: atMs
            ).alerts
        }
        let alerts = [(100, 11.0), (200, 2), (300, 45), (400, 2), (500, 12), (600, 2)].flatMap { read($0, $1) }
        #expect(alerts.map(\.cause) == [.began, .resolved, .began, .resolved, .began, .resolved])
        #expect(Set(alerts.map(\.id)).count == 3)
    }

    @Test func aStampFromTheFutureDoesNotMakeTheNextReadingLate() {
        var probe = EngineProbe()
        // Readings are two seconds on their way.
        for second in 0..<10 { #expect(probe.read(Int64(second), receivedAt: Int64(second) + 2).isEmpty) }
        #expect(probe.read(300, receivedAt: 12).isEmpty)
        #expect(probe.read(11, kw: 50, receivedAt: 13).story == ["kw_over began"])
        #expect(probe.read(12, receivedAt: 14).story == ["kw_over resolved"])
    }

    @Test func anAlertThatLastsIsRemindedOf() {
        var settings = EnergySettings()
        settings.notifications.remindMs = 600_000
        var probe = EngineProbe(settings: settings)
        #expect(probe.read(0, kw: 18).story == ["kw_over began"])
        #expect(probe.read(599, kw: 18).isEmpty)
        #expect(probe.read(600, kw: 18).story == ["kw_over reminder"])
        #expect(probe.read(700, kw: 18).isEmpty)
    }

    @Test func floorsAreEvaluatedEachForItselfAndByItsOwnLimits() {
        var probe = EngineProbe()
        probe.rules.thresholds.perFloor = [2: FloorThresholds(kw: 4)]
        #expect(probe.read(0, piano: 1).isEmpty)
        #expect(probe.read(0, piano: 2).map(\.piano) == [2])
    }

    @Test func aChangedLimitIsInForceAtTheNextReading() {
        var probe = EngineProbe()
        #expect(probe.read(0, kw: 8).isEmpty)
        probe.rules.thresholds.standard.kw = 7
        #expect(probe.read(1, kw: 8).story == ["kw_over began"])
        probe.rules.thresholds.standard.kw = 20
        #expect(probe.read(2, kw: 8).story == ["kw_over resolved"])
    }

    @Test func aRestartedDetectorGoesOn() throws {
        var running = EngineProbe()
        _ = running.read(0, kw: 11)
        _ = running.read(10, kw: 12, kwh: 900_000)
        let stored = try JSONEncoder().encode(try #require(running.engine.state(floor: 1)))
        var restarted = EngineProbe()
        restarted.engine.restore(try JSONDecoder().decode(FloorState.self, from: stored), floor: 1)
        #expect(restarted.engine.state(floor: 1) == running.engine.state(floor: 1))
        #expect(restarted.read(60, kw: 12, kwh: 100).isEmpty)
        #expect(restarted.read(120, kw: 9).story == ["kw_over resolved"])
    }

    /// After each of the odd readings a part of the state is there that is absent otherwise.
    @Test func everyStateIsReadBackAsItWasStored() throws {
        var probe = EngineProbe()
        let readings: [(second: Int64, kwh: Double, receivedAt: Int64)] = [
            (0, 100, 0), (30, 100.1, 31), (60, 0, 60), (90, 100.3, 90), (120, 900_000, 120), (150, 900_000.1, 150),
            (900, 900_001, 900), (910, 900_002, 900), (100, 900_002, 930), (130, 900_002, 960), (160, 900_003, 990),
        ]
        for (second, kwh, receivedAt) in readings {
            _ = probe.read(second, kw: second == 130 ? 20 : 5, kwh: kwh, receivedAt: receivedAt)
            let state = try #require(probe.engine.state(floor: 1))
            let stored = try JSONEncoder().encode(state)
            #expect(try JSONDecoder().decode(FloorState.self, from: stored) == state, "after \(second) s")
        }
        let damaged = Data(#"{"clock":"AAAA","conditions":[]}"#.utf8)
        #expect(throws: DecodingError.self) { try JSONDecoder().decode(FloorState.self, from: damaged) }
    }

    @Test func aSilentMeterIsAnAlertUntilItReports() throws {
        var probe = EngineProbe()
        for second in stride(from: Int64(0), through: 120, by: 10) { #expect(probe.read(second).isEmpty) }
        #expect(probe.wait(179).isEmpty)
        let alert = try #require(probe.wait(180).first)
        #expect(alert.type == .noData && alert.cause == .began && alert.finding.threshold == 60)
        #expect(probe.wait(240).isEmpty)
        #expect(probe.read(300).story == ["no_data resolved"])
    }

    @Test func aMeterIsSilentAfterThreeOfItsPauses() {
        var probe = EngineProbe()
        for quarter in 0..<5 { _ = probe.read(Int64(quarter) * 900) }
        #expect(probe.wait(3_600 + 2_699).isEmpty)
        #expect(probe.wait(3_600 + 2_700).story == ["no_data began"])
        // One reading says nothing about the next, and old readings that somebody brings in nothing about the meter.
        var once = EngineProbe()
        _ = once.read(0)
        // A meter with a single reading may report hourly.
        #expect(once.wait(3 * 3_600 - 1).isEmpty && once.wait(3 * 3_600).story == ["no_data began"])
        var imported = EngineProbe()
        for second in 0..<5 { _ = imported.read(Int64(second) * 60, receivedAt: 1_000_000) }
        #expect(imported.wait(2_000_000).isEmpty)
    }

    @Test func aMeterThatDiesWhileItSendsItsBacklogIsSilent() {
        var new = EngineProbe()
        for second in Int64(0)..<6 { _ = new.read(second * 5, receivedAt: 625) }
        #expect(new.wait(625 + 89).isEmpty && new.wait(625 + 90).story == ["no_data began"])
        var known = EngineProbe()
        for step in Int64(0)..<10 { _ = known.read(step * 30) }
        for step in Int64(10)..<20 { _ = known.read(step * 30, receivedAt: 7_200 + step) }
        #expect(known.wait(7_200 + 600).story == ["no_data began"])
    }

    @Test func aMeterThatSendsSeveralReadingsAtOnceHasTimeForItsNextDelivery() {
        var probe = EngineProbe()
        for quarter in 0..<4 { _ = probe.read(Int64(quarter) * 900, receivedAt: 2_700) }
        #expect(probe.wait(2_700 + 10_799).isEmpty)
        #expect(probe.wait(2_700 + 10_800).story == ["no_data began"])
    }

    @Test func aMeterThatReportsMoreSeldomIsMissedTwice() {
        var probe = EngineProbe()
        var (second, missed) = (Int64(0), 0)
        for _ in 0..<20 {
            _ = probe.read(second)
            second += 30
        }
        for _ in 0..<10 {
            second += 900
            missed += probe.wait(second - 1).count
            _ = probe.read(second)
        }
        #expect(missed == 2)
        #expect(probe.wait(second + 2_700).story == ["no_data began"])
    }
}
