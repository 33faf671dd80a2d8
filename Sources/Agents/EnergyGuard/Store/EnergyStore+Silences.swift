import ApplicationKit
package import EnergyGuardRules
import Logging
package import StormoClient
import Wire

/// The silences in force: one document, which a detector reads with every batch of readings.
struct SilencesDocument: Equatable, Sendable, Codable {
    /// In the order in which they were made.
    var silences: [SilenceDocument]
}

extension EnergyStore {
    /// The silences in force, in the order in which they were made.
    package func silences() async throws(ClientError) -> [SilenceDocument] {
        Self.inForce(try await documents.read(SilencesDocument.self, at: EnergyKeys.silences))
    }

    static func inForce(_ document: SilencesDocument?) -> [SilenceDocument] {
        let nowMs = EnergyTime.nowMs()
        return (document?.silences ?? []).filter { $0.silence.untilMs > nowMs }
    }

    /// Puts a silence, validated before (``SilenceDocument/request(_:nowMs:)``), in force for every alert that is
    /// raised after this has returned. Throws ``ClientError/overloaded(_:)`` while as many are in force as may be.
    package func addSilence(_ silence: Silence) async throws(ClientError) -> SilenceDocument {
        var generator = SystemRandomNumberGenerator()
        let id = SilenceDocument.makeID(nowMs: EnergyTime.nowMs(), using: &generator)
        let document = SilenceDocument(id: id, silence: silence)
        var present = 0
        let update = try await changeSilences { silences in
            present = silences.count
            guard present < settings.silencesMax else { return false }
            silences.append(document)
            return true
        }
        guard update else {
            throw .refused(.invalid, "there are \(present) silences, which is as many as may be: remove some first")
        }
        logger.notice("silence added", metadata: ["id": "\(id)", "until": "\(EnergyTime.text(silence.untilMs))"])
        return document
    }

    /// Ends a silence; false when there is none of this id. What lasts until now is notified with the next reading.
    package func removeSilence(id: String) async throws(ClientError) -> Bool {
        guard SilenceDocument.isID(id) else { return false }
        let isRemoved = try await changeSilences { silences in
            guard let place = silences.firstIndex(where: { $0.id == id }) else { return false }
            silences.remove(at: place)
            return true
        }
        if isRemoved { logger.notice("silence removed", metadata: ["id": "\(id)"]) }
        return isRemoved
    }

    /// Changes the silences by compare-and-set; those that have ended go. False when `change` changed nothing.
    private func changeSilences(
        _ change: (inout [SilenceDocument]) -> Bool
    ) async throws(ClientError) -> Bool {
        try await documents.update(SilencesDocument.self, at: EnergyKeys.silences) { stored in
            var silences = Self.inForce(stored)
            return change(&silences) ? SilencesDocument(silences: silences) : nil
        }
    }
}
