import ApplicationKit
import CommandKit
import EnergyGuardRules
import Settings

/// The building's time zone for a command: from its flag, its own `energy.time-zone`, or the cluster.
struct CommandZone {
    /// Nil if nobody has given one.
    private(set) var zone: CivilZone?
    private var failure: (any Error)?

    /// A cluster that does not answer leaves the zone unknown, so that a dry run works without one.
    init(flag: String?, _ flags: ClientFlags) async throws {
        let setting = EnergyGuardSettings.timeZone
        let settings = try CommandContext(flags, definitions: ClientScope.definitions + [setting.definition]).settings
        if let name = try flag ?? (settings.isGiven(setting.definition) ? settings.value(setting) : nil) {
            zone = try ZoneFile.zone(named: name)
            return
        }
        do { zone = try await EnergySession(flags).read { try await $0.zone() } } catch { failure = error }
    }

    /// Throws unless the cluster could be asked. Nothing may be stored before this.
    func requireAnswer() throws { if let failure { throw failure } }
}
