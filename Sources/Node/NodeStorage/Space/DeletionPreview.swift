/// Takes the deletions of the active memtable to the background while a full disk holds up the flush before it.
///
/// A deletion takes space in the journal before it frees any, so only a bounded amount may wait to be carried out.
struct DeletionPreview {
    private var snapshot: (sequence: UInt64, journalledBytes: Int)?
    private var awaitingJournal: Memtable?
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

    /// Keeps the active memtable as it is after entry `sequence`.
    mutating func take(_ memtable: Memtable, sequence: UInt64, journalledBytes: Int) {
        snapshot = (sequence, journalledBytes)
        awaitingJournal = memtable
    }

    /// Hands the snapshot to `background` once the journal has it, and notices when that has carried it out.
    mutating func advance(durable: UInt64, background: FlushWorker) {
        guard let (sequence, journalledBytes) = snapshot, sequence <= durable else { return }
        if let memtable = awaitingJournal.take() {
            background.preview(memtable, through: sequence)
        } else if background.previewedSequence >= sequence {
            settle(journalledBytes: journalledBytes)
        }
    }
}
