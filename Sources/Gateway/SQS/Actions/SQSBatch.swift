/// The entries of an action on messages. An action on one message is a batch of one, whose failure is that of the request.
struct SQSBatch: Sendable {
    let entries: [SQSInput]
    private let action: SQSAction
    private var ids: [String] = []

    init(_ action: SQSAction, _ input: SQSInput) throws(SQSError) {
        self.action = action
        entries = action.isBatch ? try input.list("Entries", element: "\(action.rawValue)RequestEntry") : [input]
        guard action.isBatch else { return }
        guard !entries.isEmpty else { throw SQSError(.emptyBatchRequest, "the batch has no entries") }
        guard entries.count <= SQSLimits.batchEntriesMax else {
            throw SQSError(
                .tooManyEntriesInBatchRequest,
                "a batch has at most \(SQSLimits.batchEntriesMax) entries, found \(entries.count)")
        }
        for entry in entries {
            let id = try entry.text("Id") ?? ""
            guard SQSText.isWord(id[...]), id.utf8.count <= SQSLimits.nameBytesMax else {
                throw .invalid(
                    "Id", expected: "1 to 80 letters, digits, '-' or '_'", found: id, as: .invalidBatchEntryID)
            }
            guard !ids.contains(id) else { throw SQSError(.batchEntryIDsNotDistinct, "two entries have the id \(id)") }
            ids.append(id)
        }
    }

    /// Parses each entry by itself.
    func parse<Entry>(_ parse: (SQSInput) throws(SQSError) -> Entry) -> [Result<Entry, SQSError>] {
        entries.map { entry in Result { () throws(SQSError) in try parse(entry) } }
    }

    /// The action's result from those of all its entries, in their order.
    func result(_ results: [Result<SQSOutput.Members, SQSError>]) throws(SQSError) -> SQSOutput.Members {
        guard action.isBatch else { return try results[0].get() }
        var (successful, failed) = ([SQSOutput](), [SQSOutput]())
        for (id, result) in zip(ids, results) {
            switch result {
            case .success(let members): successful.append(.structure([("Id", .text(id))] + members))
            case .failure(let error):
                failed.append(
                    .structure([
                        ("Id", .text(id)), ("SenderFault", .flag(error.status < 500)), ("Code", .text(error.code)),
                        ("Message", .text(error.message)),
                    ]))
            }
        }
        return [
            ("Successful", .list(element: "\(action.rawValue)ResultEntry", successful)),
            ("Failed", .list(element: "BatchResultErrorEntry", failed)),
        ]
    }
}
