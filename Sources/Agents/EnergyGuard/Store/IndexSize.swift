import ApplicationKit
import StormoClient
import Wire

/// The length of the floors' indexes, which an ingestor sets and the gateways apply. It is absent until it differs from the default.
struct IndexSize: Codable, StoredDocument {
    static let key = Key("energy:index-size")
    static let range = 1...100_000

    let timestamps: Int
}

extension EnergyStore {
    func indexSize() async throws(ClientError) -> Int {
        let stored = try await documents.read(IndexSize.self, at: IndexSize.key)?.timestamps ?? settings.indexMax
        return min(max(stored, IndexSize.range.lowerBound), IndexSize.range.upperBound)
    }

    func setIndexSize(_ size: Int) async throws(ClientError) {
        guard try await indexSize() != size else { return }
        try await documents.overwrite(IndexSize.key, with: IndexSize(timestamps: size))
    }
}
