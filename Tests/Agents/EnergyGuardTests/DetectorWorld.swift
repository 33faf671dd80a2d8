import EnergyGuardRules
import JSON
import StormoClient
import Testing
import Wire

@testable import EnergyGuard

/// One partition of a cluster in memory, which carries out a detector's outputs in a seeded order. Documents pass through JSON.
struct DetectorWorld {
    var settings = EnergyAgentSettings()
    var rules = BuildingRules()
    var random: SplitMix64
    var nowMs: Int64 = 0
    var batchMax = 7
    /// Nil keeps the detector from looking for silent meters.
    var watchedSinceMs: Int64?

    private(set) var log: [PositionedRecord] = []
    private(set) var committed: UInt64 = 0
    private(set) var checkpoint: UInt64?
    private(set) var documents: [Int: (bytes: [UInt8], version: Ballot)] = [:]
    private(set) var baselines: [Int: LearnedBaseline] = [:]
    private(set) var archived: [Int: MeterSamples] = [:]
    /// The changes of alerts, as often and in the order that they were stored.
    private(set) var reported: [AlertDocument] = []
    private(set) var storedFloors: [Int] = []
    private(set) var conflicts = 0
    private(set) var lessons: [(floor: Int, count: Int)] = []

    private(set) var detector: PartitionDetector?
    private(set) var pending: [PartitionDetector.Output] = []
    /// Outputs of dead detectors, which may still reach the cluster.
    private var strays: [PartitionDetector.Output] = []
    private var deliveredEnd: UInt64?

    init(seed: UInt64 = 1) { random = SplitMix64(seed: seed) }

    mutating func publish(
        _ readings: [Reading], receivedMs: Int64? = nil, importRevision: String? = nil,
        key: (Int) -> [UInt8]? = ReadingKey.of
    ) {
        let headers = importRevision.map(EnergyTopics.headers(ofImport:)) ?? []
        for reading in readings {
            nowMs = max(nowMs, receivedMs ?? reading.timestampMs)
            let record = Record(
                key: key(reading.piano), value: ReadingDocument(reading).encoded(), headers: headers,
                timestampMs: UInt64(nowMs))
            append(record)
        }
    }

    mutating func append(_ record: Record) {
        log.append(PositionedRecord(position: RecordPosition(partition: 0, offset: UInt64(log.count)), record: record))
    }

    mutating func restore(floor: Int, document: String, baseline: LearnedBaseline?) {
        (documents[floor], baselines[floor]) = ((Array(document.utf8), .zero), baseline)
    }

    /// Replaces the detector. Each of its outputs in flight is lost or arrives at some later time.
    mutating func crash(losingCommits lost: UInt64 = 0) throws {
        for output in pending where Bool.random(using: &random) { strays.append(output) }
        committed -= min(committed, lost)
        (pending, deliveredEnd) = ([], nil)
        detector = PartitionDetector(
            partition: 0, start: committed, checkpoint: checkpoint, settings: settings, nowMs: nowMs)
        send(.listed(try documents.keys.sorted().map(stored)))
    }

    mutating func send(_ input: PartitionDetector.Input) { pending += detector?.handle(input, nowMs: nowMs) ?? [] }

    mutating func tick(afterMs: Int64) {
        nowMs += afterMs
        var watched = watchedSinceMs.map(WatchedTime.init)
        watched?.extend(nowMs: nowMs, breakMaxMs: .max)
        send(.tick(watched))
    }

    /// Carries out one output. Returns false when all readings are committed and nothing is in flight.
    mutating func step() throws -> Bool {
        if detector == nil { try crash() }
        if deliveredEnd == nil, committed < log.count {
            let records = Array(log[Int(committed)...].prefix(batchMax))
            deliveredEnd = committed + UInt64(records.count)
            send(.records(records))
        }
        if !strays.isEmpty, pending.isEmpty || Int.random(in: 0..<4, using: &random) == 0 {
            let output = strays.removeFirst()
            if case .commit = output { return true }
            _ = try perform(output)
            return true
        }
        guard let index = pending.indices.randomElement(using: &random) else {
            try #require(deliveredEnd == nil, "the detector waits for nothing and has not committed")
            if detector?.isReplaying == true { tick(afterMs: 0) }
            return !pending.isEmpty
        }
        let output = pending.remove(at: index)
        if case .commit = output {
            committed = try #require(deliveredEnd)
            deliveredEnd = nil
        } else if let input = try perform(output) {
            send(input)
        } else {
            conflicts += 1
            try crash()
        }
        return true
    }

    mutating func settle() throws { while try step() {} }

    /// Runs until every floor's document has all its readings.
    mutating func settleAndStoreAll() throws {
        var before: Int
        repeat {
            before = storedFloors.count
            try settle()
            tick(afterMs: 1_000)
        } while !pending.isEmpty || storedFloors.count > before
    }

    func stored(_ floor: Int) throws -> StoredFloor {
        let document = try documents[floor].map { try JSONDocument.decode(DetectorDocument.self, from: $0.bytes) }
        return StoredFloor(floor: floor, document: document?.migrated, version: documents[floor]?.version)
    }

    /// The baseline and the samples as a gateway reads them.
    func results(floor: Int) throws -> (baseline: Baseline?, samples: RegisterSamples) {
        let document = try stored(floor).document
        let learned = LearnedBaseline.adding(
            document?.waiting?.observations ?? [], past: document?.past?.observations ?? [], to: baselines[floor],
            settings.rules)
        return (learned?.baseline, try samples(floor: floor).drawn)
    }

    func samples(floor: Int) throws -> MeterSamples {
        MeterSamples(merging: [archived[floor], try stored(floor).document?.meterSamples].compactMap(\.self))
    }

    private mutating func perform(_ output: PartitionDetector.Output) throws -> PartitionDetector.Input? {
        switch output {
        case .fetch(let offset): return .fetched(Array(log[Int(offset)...].prefix(batchMax + 3)))
        case .forward(let copies):
            for copy in copies { append(copy) }
            return .forwarded
        case .load(let floors): return .loaded(rules, try floors.map(stored))
        case .loadBaselines(let requests):
            let found = requests.map { ($0, LearnedBaseline.adding($1.waiting, to: baselines[$0], settings.rules)) }
            return .loadedBaselines(Dictionary(uniqueKeysWithValues: found))
        case .store(let floor, let document, let alerts, let condition):
            guard condition == documents[floor].map({ .version($0.version) }) ?? .absent else { return nil }
            #expect(Set(alerts.map(\.id)).count < 128 && document.alerts == nil)
            reported += alerts
            storedFloors.append(floor)
            let version = Ballot(time: HybridTime(UInt64(storedFloors.count)), node: NodeID(1))
            documents[floor] = (try JSONDocument.encode(document), version)
            return .stored(floor: floor, version: version)
        case .deliver(let floor, let delivery):
            deliver(delivery, floor: floor)
            return .delivered(floor: floor, delivery, baselines[floor])
        case .checkpoint(let offset):
            checkpoint = offset
            return .checkpointed
        case .commit: return nil
        }
    }

    private mutating func deliver(_ delivery: FloorBacklog.Delivery, floor: Int) {
        switch delivery {
        case .learn(let observations, let past, _):
            lessons.append((floor, observations.count))
            baselines[floor] = LearnedBaseline.adding(observations, past: past, to: baselines[floor], settings.rules)
        case .archive(let samples, _):
            archived[floor] = MeterSamples(merging: [archived[floor] ?? MeterSamples(), samples])
        }
    }
}
