import Wire

/// A rule of queues that builds with `MUTANTS` can break on purpose, to show that the simulator notices it.
package enum QueueMutation: String, BreakableRule {
    /// Promise 1: an ack also settles the messages before its own.
    case queueAckIsCumulative
    /// Promise 1: a round that changes nothing is answered from the cached state.
    case queueTrustsCache
    /// Promise 2: a message is handed out again before its deadline.
    case queueIgnoresDeadline
    /// Promise 2: a receipt settles a message whatever its token.
    case queueTokenUnchecked
    /// Promise 3: no new record is handed out while an earlier one is unsettled.
    case queueBlocksBehindHead
    /// Promise 4: a key's next record is handed out while the previous one waits for its retry.
    case queueDelayFreesKey
    /// Promise 5: a message is settled before its dead letter is published.
    case queueSettlesBeforeLetter
    /// Promise 5: a message whose workers only time out is delivered without end.
    case queueTimeoutsAreFree
    /// Promise 6: records that retention removed are skipped without being counted.
    case queueLossUncounted
    /// A delayed message relies on the topic to keep its record.
    case queueDelayWithoutCopy
    /// Delayed messages stay in the window, however many there are.
    case queueNeverShelves
    /// A key's next record is handed out while the previous one is on a shelf.
    case queueShelfFreesKey
    /// An ack of a shelved message is reported as done.
    case queueShelfLooksSettled
    /// A message whose workers died twice is delivered in a batch again.
    case queueSuspectSharesBatch
    /// A message whose worker died spends its last attempt in a batch.
    case queueLastAttemptSharesBatch
    /// A message is delivered alone after one crash, though it has attempts to spare.
    case queueIsolatesAtOnce
    /// A redrive returns a message in a write that leaves its letter open.
    case queueRedriveLeavesLetterOpen
    /// A message whose letter could not be published relies on the topic to keep its record.
    case queueDyingWithoutCopy
    /// A nack takes effect before its copy is stored.
    case queueNackPrecedesCopy
    /// An extension moves a deadline beyond the longest run.
    case queueExtendsForEver
    /// A redriven message is dropped because its dead letter is not settled yet.
    case queueRedriveMeetsDying
    /// A receive waits for its rounds beyond its deadline.
    case queueRoundHoldsReceive
    /// A waiting receive is not woken when a delay ends.
    case queueSleepsThroughDelay
    /// An owned log is freed of a message that is in the window.
    case queueFreesUnsettled
    /// An owned log is freed of a message that is on a shelf.
    case queueFreesShelved
    /// A shelf of laggards also takes messages without copies.
    case queueShelfPassesForCopied
    /// An owning queue calls the ack of an earlier delivery stale, so a job that always runs too long never ends.
    case queueRefusesEarlierReceipt
    /// An ordered queue takes such an ack, and so frees a key whose message is with another worker.
    case queueEarlierReceiptFreesKey
    /// A receive that wants whole batches gets a message alone after its timeouts.
    case queueIsolatesTimeouts
    /// An owning queue never delivers a message alone.
    case queueOwnerSharesBatch
    /// A purge leaves the messages that are in flight, delayed or shelved.
    case queuePurgeKeepsUnsettled
    /// A purge moves the queue back to the end that it has read, past messages that were settled since.
    case queuePurgeRewinds
    /// A waiting receive is not woken by a new record.
    case queueSleepsThroughRecord
    /// A waiting receive is not woken when another client returns a message.
    case queueSleepsThroughNack
    /// No new record is admitted while messages that keep failing fill every receive.
    case queueRepeatsStarveNewRecords
    /// Of the messages that keep failing, the one with the lowest offset is always delivered.
    case queueRepeatsOldestFirst
    /// A client whose receives are all filled never looks for new records.
    case queueBusyClientNeverLooks
    /// The first message of a run is delivered again while a worker has the rest.
    case queueRunFreesKey
    /// A message that must go alone is given to the next claim, although the present one has taken its predecessor.
    case queueSuspectSplitsRun
}
