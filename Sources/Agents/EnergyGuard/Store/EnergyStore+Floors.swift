import ApplicationKit
import EnergyGuardRules
package import StormoClient
import Wire
import WireTransport

extension EnergyStore {
    /// The floors that have reported, by number, behind one of them; nil for the first. With `text` only the floor of that number, and
    /// those whose names have it in them.
    package func floors(after floor: Int?, limit: Int, find text: String? = nil) async throws(ClientError)
        -> [ListedFloor]
    {
        var found: [ListedFloor] = []
        var pages = KeyPages(
            cluster, prefix: EnergyKeys.floorsPrefix, after: floor.map { EnergyKeys.floor($0).bytes } ?? [])
        while found.count < limit,
            let items = try await pages.next(limit: text == nil ? limit - found.count : settings.listMax)
        {
            for item in items {
                guard let piano = Int(item.key.description.dropFirst(EnergyKeys.floorsPrefix.count)) else { continue }
                let document = try documents.decode(FloorDocument.self, VersionedValue(item.cell)?.value, item.key)
                let listed = ListedFloor(piano: piano, document: document ?? FloorDocument())
                if text.map(listed.isCalled) ?? true { found.append(listed) }
            }
        }
        return Array(found.prefix(limit))
    }

    /// Those of some floors that have reported, in the given order.
    package func floors(numbers: [Int]) async throws(ClientError) -> [ListedFloor] {
        try await pipelined(numbers, inFlightMax: settings.inFlightMax) { floor throws(ClientError) -> ListedFloor? in
            guard let stored = try await self.documents.value(at: EnergyKeys.floor(floor)) else { return nil }
            let document = try self.documents.decode(FloorDocument.self, stored.value, EnergyKeys.floor(floor))
            return ListedFloor(piano: floor, document: document ?? FloorDocument())
        }.compactMap { $0 }
    }

    /// The numbers of all floors that have reported, ascending.
    func listedFloors() async throws(ClientError) -> [Int] {
        try await cluster.names(behind: EnergyKeys.floorsPrefix).compactMap { Int($0) }
    }

    /// Puts a floor that reports for the first time into the list.
    func listFloor(_ floor: Int) async throws(ClientError) {
        try await documents.create(FloorDocument(), at: EnergyKeys.floor(floor))
    }

    /// Names, hides or shows a floor; nil when it has never reported.
    package func changeFloor(
        _ floor: Int, _ change: (inout FloorDocument) -> Void
    ) async throws(ClientError) -> FloorDocument? {
        let key = EnergyKeys.floor(floor)
        return try await documents.change { attempt throws(ClientError) -> FloorDocument? in
            guard try await attempt.value(at: key) != nil else { return nil }
            var next = try await attempt.read(FloorDocument.self, at: key) ?? FloorDocument()
            change(&next)
            try attempt.set(next, at: key)
            return next
        }.result
    }

    /// Takes a floor whose meter is gone out of the list, with all that is known of it; its alerts stay, and those that last end. False
    /// when there is no such floor. It comes back with its next reading. Throws `overloaded`, and removes nothing, while agents are far behind or stopped.
    package func removeFloor(_ floor: Int) async throws(ClientError) -> Bool {
        // Also for a floor that is not listed yet: its first readings may be on their way.
        try await waitForAgents()
        guard try await documents.value(at: EnergyKeys.floor(floor)) != nil else { return false }
        try await imports.remove(floor: floor)
        // In place of the state, so that a detector neither stores the one that it has in memory nor rebuilds it from the topic.
        let stateKey = EnergyKeys.detector(floor: floor)
        let tombstone = DetectorDocument(partition: 0, offset: 0, state: FloorState(removedMs: EnergyTime.nowMs()))
        try await documents.overwrite(stateKey, with: tombstone)
        // Batches go first, or their migration could write keys that the scan has passed.
        try await deleteKeys(prefix: ReadingBatch.Name.prefix(floor: floor))
        try await deleteKeys(prefix: EnergyKeys.floorPrefix(floor), except: stateKey)
        try await documents.change { change throws(ClientError) in
            try await FactorIndex.set(MeterCorrections().factors, floor: floor, in: &change)
        }
        try await removeFromLatestPage(floor: floor)
        try await cluster.delete(EnergyKeys.floor(floor), if: .none)
        try await resolveFiringAlerts(floor: floor)
        return true
    }

    func deleteKeys(prefix: String, except kept: Key? = nil) async throws(ClientError) {
        var pages = KeyPages(cluster, prefix: prefix, keysOnly: true)
        while let items = try await pages.next() {
            let keys = items.map(\.key).filter { $0 != kept }
            _ = try await pipelined(keys, inFlightMax: settings.inFlightMax) { key throws(ClientError) in
                try await self.cluster.delete(key, if: .none)
            }
        }
    }

    /// Ends the alerts of a floor whose state has been discarded, because no reading will end them.
    func resolveFiringAlerts(floor: Int) async throws(ClientError) {
        var lasting = NotificationFilter()
        (lasting.piano, lasting.state) = (floor, .firing)
        let alerts = try await notifications(limit: settings.listMax, lasting)
        try await report(alerts.map { $0.resolved(atMs: EnergyTime.nowMs()) })
    }

    /// Waits until the agents have consumed the readings published so far, which would otherwise bring back parts of a removed floor.
    private func waitForAgents() async throws(ClientError) {
        let deadlineMs = SystemClock.monotonicMs + settings.removalWaitMs
        var ends: [UInt32: Offset]?
        let ingestor = IngestorConfiguration()
        for name in [ingestor.group, ingestor.latestGroup, DetectorConfiguration().group] {
            let hasCaughtUp = try await wait(forGroup: name, untilMs: deadlineMs) { group in
                let known =
                    ends ?? Dictionary(group.partitions.map { ($0.partition, $0.end ?? 0) }, uniquingKeysWith: max)
                ends = known
                return group.partitions.contains { $0.committed ?? 0 < known[$0.partition] ?? 0 }
            }
            guard hasCaughtUp else {
                throw .overloaded(
                    "\(name) has not read readings that could bring the floor back; try again when its agent runs and has caught up"
                )
            }
        }
    }
}
