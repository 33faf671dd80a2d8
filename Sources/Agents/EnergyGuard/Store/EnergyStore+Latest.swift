import ApplicationKit
import EnergyGuardRules
import Logging
package import StormoClient
import Wire

/// The newest reading of each floor: under a key of its own where the history is kept, together with others' in a page where it is not.
extension EnergyStore {
    /// A floor's newest reading.
    package func latest(floor: Int) async throws(ClientError) -> ReadingDocument? {
        try await latest(floors: [floor])[0]
    }

    /// The newest readings of several floors, in their order.
    package func latest(floors: [Int]) async throws(ClientError) -> [ReadingDocument?] {
        try await latestWithHistory(floors: floors).map(\.reading)
    }

    /// The same, each with whether it has gone to its floor's history; true where there is no reading.
    package func latestWithHistory(
        floors: [Int]
    ) async throws(ClientError) -> [(reading: ReadingDocument?, hasHistory: Bool)] {
        let pages = try await latestPages(of: floors)
        return try await pipelined(floors, inFlightMax: settings.inFlightMax) { floor throws(ClientError) in
            let own = try await self.documents.read(ReadingDocument.self, at: EnergyKeys.latest(floor: floor))
            let shared = self.newer(in: pages, than: own, floor: floor)
            return (shared ?? own, shared == nil)
        }
    }

    /// A floor's newest reading if that is in a page, and not under the floor's own key.
    package func latestFromPage(floor: Int) async throws(ClientError) -> ReadingDocument? {
        let found = try await latestWithHistory(floors: [floor])[0]
        return found.hasHistory ? nil : found.reading
    }

    private func latestPages(of floors: [Int]) async throws(ClientError) -> [Key: LatestPage] {
        let keys = Array(Set(floors.map { EnergyKeys.latestPage(floor: $0) }))
        let pages = try await pipelined(keys, inFlightMax: settings.inFlightMax) { key throws(ClientError) in
            try await self.documents.read(LatestPage.self, at: key) ?? LatestPage()
        }
        return Dictionary(uniqueKeysWithValues: zip(keys, pages))
    }

    /// A floor may have come to those whose history is kept, or have left them: then there are two.
    private func newer(in pages: [Key: LatestPage], than own: ReadingDocument?, floor: Int) -> ReadingDocument? {
        guard let shared = pages[EnergyKeys.latestPage(floor: floor)]?[floor: floor],
            shared.timestampMs > own?.reading.timestampMs ?? .min
        else { return nil }
        return ReadingDocument(shared)
    }

    /// Takes a floor out of its page.
    func removeFromLatestPage(floor: Int) async throws(ClientError) {
        try await documents.update(LatestPage.self, at: EnergyKeys.latestPage(floor: floor)) { stored in
            guard var page = stored, page[floor: floor] != nil else { return nil }
            page[floor: floor] = nil
            return page
        }
    }
}
