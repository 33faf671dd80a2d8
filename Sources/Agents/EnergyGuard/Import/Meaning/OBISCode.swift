/// The groups C, D and E of an object identifier of IEC 62056-61, as in `1-0:1.8.0`.
struct OBISCode {
    private let measured: Int
    private let processing: Int
    private let tariff: Int

    /// Finds a code in a text.
    init?(in text: String) {
        let groups = text.split { !$0.isNumber && $0 != "." }.lazy.map { $0.split(separator: ".") }.compactMap {
            groups in
            groups.count == 6
                ? Array(groups[2...4]) : groups.count == 3 || groups.count == 4 ? Array(groups.prefix(3)) : nil
        }
        guard let code = groups.first(where: { $0[2].count == 1 && !$0[1].hasPrefix("0") })?.compactMap({ Int($0) }),
            code.count == 3,
            (1...80).contains(code[0]), [4, 5, 6, 7, 8, 9, 29].contains(code[1])
        else { return nil }
        (measured, processing, tariff) = (code[0], code[1], code[2])
    }

    /// Overrides what the words beside the code say. A unit still decides the quantity, because load profiles in kW carry the codes of
    /// energy.
    func apply(to meaning: inout ChannelMeaning) {
        meaning.phase = measured > 20 ? (measured - 21) / 20 : nil
        meaning.tariff = tariff == 0 ? nil : String(tariff)
        let isEnergy = [8, 9, 29].contains(processing)
        var quantity: MeterUnit.Quantity = isEnergy ? .energy : .power
        switch measured % 20 {
        case 1, 15: meaning.direction = .imported
        case 2: meaning.direction = .exported
        case 16: meaning.direction = .net
        case 11: quantity = .current
        case 12: quantity = .voltage
        default: meaning.isForeign = true
        }
        meaning.isForeign = meaning.isForeign || processing == 6
        meaning.quantity = meaning.unit?.quantity ?? quantity
        if meaning.quantity == .power {
            meaning.form = processing == 7 ? .instantPower : .meanPower
        } else {
            meaning.form = processing == 8 ? .register : .usage
        }
    }
}
