import Wire

/// What one part of a node has for another. `Node` hands them on one after the other, in the order in which they were
/// posted, so that no part is ever called while it is at work. Large cases are boxed, because every operation on a key passes here.
enum InternalMessage {
    /// A part needs a register operation.
    indirect case start(Operation.Goal, Key, Requester)
    /// What an operation came to, for the part that asked for it. Expiry is judged by the stamp.
    indirect case result(OperationResult, Requester, stampMs: UInt64)
    /// The coordinator asks this node's own replica.
    case ask(RequestID, Message)
    /// The coordinator asks another part of this node, which responds on `ChannelID.own`.
    case request(RequestID, Message)
    /// A suspended operation may try again.
    case wake(OperationID)
    /// A vote no longer holds up the requests that waited for it.
    case keysUnlocked
    /// The replica needs an attempt settled.
    indirect case recoverVote(VotePlan, VoteSettlement.Role)
    /// That has ended for a copier; see `RegisterReplica.finishCopy`.
    indirect case voteCopied(VotePlan, transfer: UInt64, published: UInt32?)
    /// The replica has stored a delayed record or a schedule.
    case timerStored(Key, TimerPart)
    /// The own replica's answer.
    case answer(RequestID, Message)
    /// More operations on a key may run.
    case serve(Key)
    /// A scan has freed memory that others wait for.
    case resumeScans
    /// A backup no longer hides that the journal is durable up to this entry.
    case pauseEnded(JournalSequence)
    /// A message to other nodes that this one is to handle too.
    case message(Message)

    /// A replica has missed an accept.
    indirect case missed(NodeID, Accept)
    /// Durable hints for these nodes are to stand for the copies of a put.
    indirect case keepHints(OperationID, [NodeID], Accept)
    /// They could not be kept.
    case hintsRefused(OperationID)
    /// The store found a damaged register; without a key where that cannot be read either.
    indirect case damaged(Key?, StoreError)

    /// The scrub found damaged batches at these offsets; the text says where they are stored.
    indirect case damagedBatches(PartitionID, Range<Offset>, String)
    /// A partition may need another primary.
    indirect case callForPrimary(PartitionID, PartitionConfiguration)
    /// An operator wants this node to lead a partition.
    indirect case elect(ElectPrimary, TopicRegister, ChannelID, RequestID)
    /// The description of topics lacks what only primaries know.
    indirect case describe([TopicInfo], ChannelID, RequestID)
}
