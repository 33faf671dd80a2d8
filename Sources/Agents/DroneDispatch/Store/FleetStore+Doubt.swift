import ApplicationKit
import StormoClient
import Wire

/// A problem that stops the fleet, in the form in which `stormo doctor` reads those of all applications.
struct AirspaceProblem: Codable, StoredDocument {
    static let key = Key("application_problem:fleet")
    /// Every process repeats its report sooner, so the problem ends with the last process that has it.
    static let lifeMs: UInt64 = 8_000

    let text: String
    var fix = "load the city again with 'stormo fleet city FILE…', and give all gateways and agents the same settings"
}

extension FleetStore {
    /// Why no flight may begin: this process or another cannot use the stored airspace. The caller repeats it every few seconds.
    /// - Parameter reportsOnly: does not ask for the problems of other processes.
    @discardableResult
    func airspaceProblem(reportsOnly: Bool = false) async -> String? {
        guard let doubt = cityCache.doubt else {
            return reportsOnly ? nil : try? await documents.read(AirspaceProblem.self, at: AirspaceProblem.key)?.text
        }
        let text = "no flight is cleared, because \(publisher) cannot use the stored airspace: \(doubt)"
        // A process that is cut off from the cluster must not stop the others when it returns.
        if case .damaged = doubt {
            try? await documents.overwrite(
                AirspaceProblem.key, with: AirspaceProblem(text: text), ttlMs: AirspaceProblem.lifeMs)
        }
        return text
    }
}
