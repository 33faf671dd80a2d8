import Wire

/// A scan in the making: pages of the members, merged, and the keys that need a look of their own.
struct ScanMerge {
    /// By place in the operation's replicas, which for a scan are all members of the ring.
    var pages: [ReplicaPage?]
    /// The merged page; without a cell for keys that are still being read, or turned out to be gone.
    var items: [(key: Key, cell: Cell?)] = []
    /// Keys whose copies differ and that are being read.
    var unsettled = 0
    /// Where the next page begins.
    var resumeAfter: [UInt8]?
    /// Whether the pages have been merged.
    var isMerged = false
}

/// Scans by prefix: every member returns its own page, and a key is in the result as a quorum of its replicas has it. Keys are
/// as of some moment within the scan, each of its own; a scan is no snapshot.
extension RegisterCoordinator {
    mutating func scan(_ operation: Operation, _ context: inout NodeContext) {
        guard case .scan(let request) = operation.goal else { return }
        let progress =
            operation.scanProgress ?? ScanProgress(request, deletedSinceMs: operation.deletedSinceMs, context)
        operation.scanProgress = progress
        operation.scanMerge = ScanMerge(pages: Array(repeating: nil, count: operation.replicas.count))
        operation.phase = .scanning
        ask(operation, progress.message, targets: .max, &context)
        advanceIfSettled(operation, &context)
    }

    mutating func scanAdvanced(_ operation: Operation, _ context: inout NodeContext) {
        guard let scanMerge = operation.scanMerge, !scanMerge.isMerged, let progress = operation.scanProgress else {
            return
        }
        var answered: UInt64 = 0
        for (index, page) in scanMerge.pages.enumerated() where page != nil { answered |= 1 << index }
        if progress.omitsDead, answered != operation.asked, !Mutation.liveScanTrustsQuorum.isOn {
            let isOverdue = context.nowMs >= operation.roundStartedMs + context.limits.operationTimeoutMs / 4
            guard isOverdue || answered != operation.answered else { return }
            progress.stopOmitting()
            scan(operation, &context)
        } else if operation.replicaSet.isQuorum(answered) {
            let isRepeated = progress.beginOmitting(after: scanMerge.pages, of: operation.replicas, context)
            if isRepeated { scan(operation, &context) } else { merge(operation, after: progress, &context) }
        } else if !operation.replicaSet.isQuorum(answered | operation.outstanding) {
            again(operation, .restart, &context)
        }
    }

    private mutating func merge(_ operation: Operation, after progress: ScanProgress, _ context: inout NodeContext) {
        guard let ring = context.ring, case .scan(let request) = operation.goal,
            var scanMerge = operation.scanMerge
        else {
            return
        }
        scanMerge.isMerged = true
        // Judged by the replicas' clocks too: what one of them has passed, nobody is shown any more.
        operation.stampMs = max(operation.stampMs, operation.answeredMs)
        var walk = PageWalk(scanMerge.pages, isDescending: request.isDescending)
        var toRead: [(Key, Int, Consistency)] = []
        var last: Key?
        var isCut = false
        var bytes = progress.bytes
        while let (key, listing) = walk.next {
            // Pages of many members together may be more than a frame takes.
            if scanMerge.items.count >= progress.room || bytes >= WireLimits.scanBytesMax {
                isCut = true
                break
            }
            let set = ReplicaSet(ring, token: key.token)
            var newest: AcceptedCell?
            var holders: UInt64 = 0
            // The holders that list the cell as a tombstone. For an expired value see `RegisterReplica.listedCell`.
            var deleters: UInt64 = 0
            for index in scanMerge.pages.indices where listing & 1 << index != 0 {
                let copy = walk.takeCopy(from: index)
                guard let place = set.nodes.firstIndex(of: operation.replicas[index]) else { continue }
                if copy.ballot > newest?.ballot ?? .zero {
                    newest = copy
                    (holders, deleters) = (0, 0)
                }
                guard copy.ballot == newest?.ballot else { continue }
                holders |= 1 << place
                if copy.cell.content == .tombstone { deleters |= 1 << place } else { newest = copy }
            }
            last = key
            guard let newest else { continue }
            bytes += key.bytes.count
            if case .value(let value) = newest.cell.content { bytes += value.count }
            if newest.cell.intent != nil {
                toRead.append((key, scanMerge.items.count, .quorum))
                scanMerge.items.append((key, nil))
            } else if newest.isExpiryInDoubt(atMs: operation.stampMs, context.steps), !set.isQuorum(deleters) {
                toRead.append((key, scanMerge.items.count, .serial))
                scanMerge.items.append((key, nil))
            } else if set.isQuorum(holders) {
                if operation.listsTombstones {
                    scanMerge.items.append((key, newest.cell.judged(atMs: operation.stampMs, context.steps).visible))
                } else if context.steps.value(of: newest.cell, atMs: operation.stampMs) != nil {
                    scanMerge.items.append((key, newest.cell))
                }
            } else {
                toRead.append((key, scanMerge.items.count, .quorum))
                scanMerge.items.append((key, nil))
            }
        }
        if isCut || walk.horizon != nil { scanMerge.resumeAfter = (last ?? walk.horizon)?.bytes }
        scanMerge.unsettled = toRead.count
        operation.scanMerge = scanMerge
        let round = operation.round
        for (key, item, consistency) in toRead where operations.contains(operation) {
            start(.read(consistency), key: key, for: .scan(operation.id, round: round, item: item), &context)
        }
        finishScanIfSettled(operation, &context)
    }

    /// A key of a page has been read. A scan that has begun again meanwhile, in another epoch, has other keys there.
    mutating func scanItemSettled(
        _ id: OperationID, _ round: UInt32, _ item: Int, _ result: OperationResult, stampMs: UInt64,
        _ context: inout NodeContext
    ) {
        guard let operation = operations[id], operation.round == round, var scanMerge = operation.scanMerge,
            case .scan(let request) = operation.goal
        else { return }
        switch result {
        case .read(let accepted):
            if let cell = accepted?.cell, operation.listsTombstones {
                scanMerge.items[item].cell = cell.judged(atMs: stampMs, context.steps)
            } else if var cell = accepted?.cell, context.steps.value(of: cell, atMs: stampMs) != nil {
                if request.keysOnly { cell.content = .value([]) }
                scanMerge.items[item].cell = cell
            }
        case .failed(let code, let detail): return finish(operation, .failed(code, detail), &context)
        default: break
        }
        scanMerge.unsettled -= 1
        operation.scanMerge = scanMerge
        finishScanIfSettled(operation, &context)
    }

    private mutating func finishScanIfSettled(_ operation: Operation, _ context: inout NodeContext) {
        guard operations.contains(operation), let scanMerge = operation.scanMerge, scanMerge.unsettled == 0 else {
            return
        }
        let items = scanMerge.items.compactMap { item in item.cell.map { ScanItem(key: item.key, cell: $0) } }
        // The last quarter of the time is left for the final round.
        let answer = operation.scanProgress?.add(
            items, resumeAfter: scanMerge.resumeAfter,
            hasTime: context.nowMs + context.limits.operationTimeoutMs / 4 < operation.deadlineMs,
            bytesMax: context.limits.memory.pageBytes / 4)
        if let answer { finish(operation, .scanned(answer), &context) } else { scan(operation, &context) }
    }
}
