import ApplicationKit
import EnergyGuardRules
import StormoClient

/// A node of the meter tree with everything under it.
struct BuildingPart: Sendable {
    /// The most meters that one request reads.
    static let metersMax = 2_000

    let tree: MeterTree
    /// Each node before its children.
    let visits: [MeterTree.Visit]
    /// The floors that have data or have reported, by number.
    let floors: [Int: FloorDocument]

    var meters: [Int] { visits.compactMap(\.node.floor) }

    /// Returns the name that a user gave to a node.
    func name(of node: MeterTree.Node) -> String? {
        switch node {
        case .site: tree.name
        case .group(let name): name
        case .meter(let floor): floors[floor]?.name
        }
    }
}

extension EnergyStore {
    /// Meters whose quarters are in memory at once.
    private static let metersInFlightMax = 4

    /// Returns the part of the building under a node, by default the whole; nil if there is no such node.
    ///
    /// Of a site with more than ``BuildingPart/metersMax`` meters, the result has more than that number but not all.
    func buildingPart(under node: MeterTree.Node?) async throws -> BuildingPart? {
        let tree = try await document(MeterTreeDocument.self).value.tree
        let start = node ?? tree.root
        let listed =
            if start == tree.root {
                try await floors(after: nil, limit: BuildingPart.metersMax + 1)
            } else {
                try await floors(numbers: tree.walk(from: start, floors: []).compactMap(\.node.floor))
            }
        let floors = listed.map(\.piano)
        guard tree.walk(from: tree.root, floors: floors).contains(where: { $0.node == start }) else { return nil }
        return BuildingPart(
            tree: tree, visits: tree.walk(from: start, floors: floors),
            floors: Dictionary(uniqueKeysWithValues: listed.map { ($0.piano, $0.document) }))
    }

    /// Reads the meters of a part and returns the report's rows, each before its children.
    func rows(of part: BuildingPart, in spans: [Range<Int64>], by report: BuildingReport) async throws
        -> [BuildingReport
        .Row]
    {
        var report = report
        var rows: [BuildingReport.Row] = []
        var pending = part.visits[...]
        while !pending.isEmpty {
            try Task.checkCancellation()
            let visits = Array(pending.suffix(Self.metersInFlightMax).reversed())
            pending.removeLast(visits.count)
            let read = try await pipelined(visits, inFlightMax: visits.count) { visit throws(ClientError) in
                guard let floor = visit.node.floor else { return MeterQuarters() }
                var meter = MeterQuarters()
                for span in spans { meter.append(try await self.quarters(floor: floor, in: span)) }
                if !visit.isBehindMeter,
                    meter.drawn.first?.startMs != spans.map(\.lowerBound).min() || meter.drawn.first?.isPartial == true
                {
                    meter.firstDataMs = try await self.dataRange(floor: floor)?.lowerBound
                }
                return meter
            }
            rows += zip(visits, read).map { report.add($0, quarters: $1) }
        }
        return rows.reversed()
    }

    /// Stores the sample building's past as consumption; and its names, tariff and tree, unless a tree is stored
    /// already or one of its floors is `taken` by other data.
    func storeSampleBuilding(past: [Reading], taken: Set<Int>) async throws(ClientError) {
        for (floor, readings) in Dictionary(grouping: past, by: \.piano) where !taken.contains(floor) {
            var samples = MeterSamples()
            for reading in readings { samples.insert(reading, atMs: reading.timestampMs) }
            try await archive(samples, floor: floor, generation: detectorDocument(floor: floor)?.state.removedMs)
        }
        guard taken.isEmpty, try await documents.value(at: MeterTreeDocument.key) == nil else { return }
        for (floor, name) in SampleSite.names {
            try await listFloor(floor)
            _ = try await changeFloor(floor) { $0.name = $0.name ?? name }
        }
        var tariff = SampleSite.tariff
        if settings.zone == nil { (tariff.bands, tariff.standingPerMonth, tariff.demandPrice) = ([], 0, 0) }
        try await store(TariffDocument(tariff: tariff), if: .absent)
        try await store(MeterTreeDocument(tree: SampleSite.tree), if: .absent)
    }
}
