import Wire

/// The bytes of one replica's system keys.
struct SpaceTally {
    /// What a row takes beside its key and value, in bytes, about.
    static let rowBytes = 96
    /// Outcomes that expire within the same period share a counter, and so do users with the same hash. That bounds the memory.
    private static let periodMs: UInt64 = 600_000
    private static let userBins = 64

    private var accounts: [SystemKeys.Account: Int] = [:]
    private var outcomesByPeriod: [UInt64: [Int]] = [:]
    private var presentPeriod: UInt64 = 0
    /// Only the outcomes that have not expired.
    private(set) var outcomeBytes = 0

    /// Includes expired values, which stay on disk for the grace period.
    func bytes(of account: SystemKeys.Account) -> Int { accounts[account] ?? 0 }

    func outcomeBytes(ofUserOf key: Key) -> Int {
        let bin = Self.userBin(of: key)
        return outcomesByPeriod.values.reduce(0) { $0 + $1[bin] }
    }

    mutating func replace(_ old: Cell?, by new: Cell?, of key: Key) {
        guard let account = SystemKeys(key)?.account else { return }
        add(old, times: -1, of: key, to: account)
        add(new, times: 1, of: key, to: account)
    }

    mutating func expireOutcomes(atMs wallMs: UInt64) {
        let period = wallMs / Self.periodMs
        guard exchange(&presentPeriod, with: period) != period else { return }
        outcomesByPeriod = outcomesByPeriod.filter { $0.key >= period }
        outcomeBytes = outcomesByPeriod.values.joined().reduce(0, +)
    }

    private mutating func add(_ cell: Cell?, times sign: Int, of key: Key, to account: SystemKeys.Account) {
        guard let cell, case .value(let value) = cell.content else { return }
        let bytes = sign * (Self.rowBytes + key.bytes.count + value.count)
        accounts[account, default: 0] += bytes
        let period = (cell.expiryMs ?? .max) / Self.periodMs
        guard account == .outcomes, period >= presentPeriod else { return }
        outcomesByPeriod[period, default: Array(repeating: 0, count: Self.userBins)][Self.userBin(of: key)] += bytes
        outcomeBytes += bytes
    }

    /// An outcome's key is `FAMILY/USER/NAME`.
    private static func userBin(of key: Key) -> Int {
        let slash = UInt8(ascii: "/")
        let user = key.bytes.drop { $0 != slash }.dropFirst().prefix { $0 != slash }
        return Int(user.withUnsafeBytes { XXH64.hash($0) } % UInt64(userBins))
    }
}
