/// Decides whether the values of energy are a register, a daily counter, or the energy of each interval.
struct EnergyFormRule {
    let roles: ChannelRoles
    let options: MeterFileOptions

    func form(_ findings: inout Findings) throws(MeterFileRefusal) -> ChannelMeaning.Form {
        let parts = roles.energy
        // A part that never moves, such as an unused tariff, shows nothing.
        let moving = parts.filter { $0.traits.relativeChange > 0 }
        let forms = Set((moving.isEmpty ? parts : moving).compactMap(\.energyForm))
        let isOnlyRising = !moving.isEmpty && moving.allSatisfy(\.mayBeRisingUsage) && !isConfirmedAsRegister
        switch parts[0].channel.flag?.name {
        case .usage:
            if forms == [.register], !moving.isEmpty, !isOnlyRising {
                findings.warnings.append("\(parts.names) only rises like a register, but is added up as --usage says.")
            }
            return .usage
        case .energy:
            if forms == [.usage],
                moving.contains(where: { $0.traits.shape == .varying && $0.traits.relativeChange < 1.5 })
            {
                findings.warnings.append("\(parts.names) goes up and down, but is read as a register as --energy says.")
            }
            return forms == [.dailyCounter] ? .dailyCounter : .register
        default: break
        }
        if forms == [.register, .dailyCounter] { return .dailyCounter }
        if forms.count == 1, !isOnlyRising, let form = forms.first { return form }
        if options.stamps != nil || options.everyMs != nil { return .usage }
        if parts[0].channel.flag != nil, isOnlyRising { return .register }
        throw MeterFileRefusal("\(parts.names) may be a register, or the energy of each interval", choices)
    }

    /// Whether a power or the energy of intervals beside the values matches their rise, perhaps in another unit.
    private var isConfirmedAsRegister: Bool {
        let rate = roles.energy.reduce(0) { $0 + $1.meanRate }
        let others = roles.unused.filter { $0.meaning.mayBeLoad && $0.likelyForm != .register }.map(\.meanRate)
        return (others + [roles.power.reduce(0) { $0 + $1.meanRate }]).contains { other in
            [1, 1e3, 1e-3].contains { (0.67...1.5).contains(other * $0 / rate) }
        }
    }

    private var choices: [MeterFileRefusal.Choice] {
        let (register, usage) = ("a register", "energy per interval")
        let intervals = MeterFileOptions.Stamps.allCases.map { MeterFileRefusal.Choice(.stamps, $0.rawValue, usage) }
        guard let columns = roles.energy.flagValue else { return intervals }
        return roles.isExportOnly
            ? [.init(.export, columns, register)] + intervals
            : [.init(.energy, columns, register), .init(.usage, columns, usage)]
    }
}
