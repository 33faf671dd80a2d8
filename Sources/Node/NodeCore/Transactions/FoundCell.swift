import JSON
import Wire

/// A key as an attempt has found it.
struct FoundCell {
    var cell = Cell.neverWritten
    /// When the cell expires, after the steps of the time.
    var endMs: UInt64?
    /// The ballot that it was accepted under. For an evaluation, the version of the key's next cell.
    var ballot = Ballot.zero
    /// The time by which expiry is judged, in milliseconds since 1970.
    var stampMs: UInt64 = 0

    var value: [UInt8]? { endMs ?? .max > stampMs ? cell.value(atMs: 0) : nil }

    private var lockToken: Ballot? { value.flatMap { try? Lease($0) }?.token }

    func passes(_ check: Transact.Check) -> Bool {
        switch check.kind {
        case .absent: value == nil
        case .version: value != nil && cell.version == check.version
        case .bytes: value == check.value
        case .json: value.flatMap(StoredValue.json).map { $0 == (try? JSONValue(parsing: check.value)) } ?? false
        case .lock: lockToken == check.version
        }
    }

    /// Whether the key was as `first` shows it during all the time up to this read.
    func confirms(_ first: FoundCell, isLock: Bool) -> Bool {
        if isLock { return lockToken == first.lockToken }
        return (cell.version == first.cell.version || TransactionMutation.validationIgnoresVersion.isOn)
            && ((value == nil) == (first.value == nil) || TransactionMutation.validationIgnoresExpiry.isOn)
    }
}

extension FoundCell {
    init(_ accepted: AcceptedCell?, stampMs: UInt64, _ steps: TimeSteps) {
        let cell = accepted?.cell ?? .neverWritten
        self.init(cell: cell, endMs: steps.endMs(of: cell), ballot: accepted?.ballot ?? .zero, stampMs: stampMs)
    }
}

extension Cell {
    /// Stands for a key that has no cell. Earlier releases stored it to carry an intent.
    static var neverWritten: Cell { Cell(version: .zero, base: nil, content: .tombstone, expiryMs: nil) }

    /// The cell as a client may see it, without any trace of an attempt.
    var visible: Cell? {
        guard version != .zero else { return nil }
        return Cell(version: version, base: base, content: content, expiryMs: expiryMs)
    }
}
