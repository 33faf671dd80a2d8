/// Takes the deletions of the active memtables to the background while a full disk holds up a flush before them.
///
/// A deletion takes space in the journal before it frees any, so only a bounded amount may wait to be carried out.
struct DeletionPreview {
    private var snapshot: (sequence: UInt64, journalledBytes: Int)?
    private var awaitingJournal: (Memtable, LogMemtable)?
    // The active memtable's bytes in the journal that wait for nothing.
    private var settledBytes = 0

    /// Whether the previous snapshot is carried out, so that another can be taken.
    var isIdle: Bool { snapshot == nil }

    /// The bytes in the journal whose deletions may be waiting.
    func waitingBytes(journalledBytes: Int) -> Int { journalledBytes - settledBytes }

    /// Nothing is held up at present.
    mutating func settle(journalledBytes: Int) {
        self = DeletionPreview()
        settledBytes = journalledBytes
    }

    /// Keeps the active memtables as they are after entry `sequence`.
    mutating func take(_ keys: Memtable, _ logs: LogMemtable, sequence: UInt64, journalledBytes: Int) {
        snapshot = (sequence, journalledBytes)
        awaitingJournal = (keys, logs)
    }

    /// Hands the snapshot to the workers once the journal has it, and notices when they have carried it out.
    mutating func advance(durable: UInt64, _ keyWorker: KeyWorker, _ logWorker: LogWorker) {
        guard let (sequence, journalledBytes) = snapshot, sequence <= durable else { return }
        if let (keys, logs) = awaitingJournal.take() {
            keyWorker.order { $0.preview = (keys, sequence) }
            logWorker.preview(logs, through: sequence)
        } else if min(keyWorker.results.previewedSequence, logWorker.previewedSequence) >= sequence {
            settle(journalledBytes: journalledBytes)
        }
    }
}
