package import EnergyGuardRules

/// Every number of the energy agents and of what they keep in the cluster, with unit and reason.
package struct EnergyAgentSettings: Sendable {
    /// Numbers of the rules.
    package var rules = EnergySettings()

    /// `energy.time-zone`, or the stored zone in the settings of ``EnergyStore/zoned()``; nil without one.
    private(set) var zone: CivilZone?

    /// How long a reading stays in the history, ms: 30 days.
    package var historyTTLMs: UInt64 = 30 * 86_400_000

    /// Floors whose history is kept when none are named: the first so many seen, and all with a number up to this. Each of their readings is a key:
    /// 173 million of 2,000 floors in 30 days of readings every 30 s. Beyond that the topic's retention is the history.
    package var keptFloorsMax = 2_000

    /// The time between two documents with the newest readings of other floors that are written of one partition, ms: with 100,000
    /// floors a partition has a hundred of them, and each is written every ten seconds.
    package var latestPagePauseMs: UInt64 = 100
    /// The least and the longest time between two looks at readings of those floors, ms.
    package var latestPausesMs: ClosedRange<UInt64> = 500...10_000

    /// How long the ingestor may delay the writes of a reading to spread those of many meters over time, ms; 0 for not at all.
    package var ingestDelayMs: Int64 = 10_000
    /// How long readings gather for the ingestor where more floors report than have a history, ms. Fetched one batch at a time, they would
    /// take the processors in just the moments when the detector needs them.
    package var ingestGatherMs: Int64 = 500
    /// Floors whose history and newest reading are written together.
    package var floorsPerGroup = 16
    /// The time between two such groups, ms: 2,000 floors that report at the same moment take four seconds.
    package var floorGroupEveryMs: UInt64 = 32
    /// Documents with the newest readings of other floors that are written together.
    package var pagesPerGroup = 2
    /// The time between two such groups, ms: 200 documents a second, twice as many as 100,000 floors need.
    package var pageGroupEveryMs: UInt64 = 10

    /// Timestamps in a floor's index: the source system's `--index-size`.
    package var indexMax = 500

    /// Most readings that one scan gives.
    package var listMax = 1_000

    /// Notifications that are kept: the newest thousand (`NOTIFY_BUFFER_SIZE`).
    package var notificationsMax = 1_000

    /// Notifications that are kept beyond those because they last: the overloads of a large building that come together, and silent meters
    /// where those leave room.
    package var lastingNotificationsMax = 9_000

    /// New alerts after which the oldest beyond the bound are removed.
    package var notificationsTrimEvery = 500
    /// The least time between two such removals, ms: each reads all alerts, which takes seconds after an outage.
    package var notificationsTrimPauseMs: UInt64 = 15_000
    /// The time between two steps of such a removal, ms.
    package var trimStepEveryMs: UInt64 = 25
    /// Keys that one step reads: 4,000 a second.
    package var trimScannedPerStep = 100
    /// Alerts that one step removes: 640 a second.
    package var trimRemovedPerStep = 16
    /// How often it is looked whether a removal is due, ms.
    package var trimCheckMs: UInt64 = 1_000
    /// After this time a removal makes no more pauses, ms: alerts may come faster than it goes.
    package var trimPatienceMs: Int64 = 300_000

    /// Silences in force at once: each alert is compared with all of them, and they fit one value with their comments.
    package var silencesMax = 500

    /// Readings this much older than their publication, ms, are history. A day: after an outage people want to know what they
    /// missed.
    package var historyAgeMs: Int64 = 24 * 3_600_000

    /// Floors of which one batch of readings reads what is usual there, 20 KiB each: after a restart all of them are
    /// unknown, and their limits must not wait for that.
    package var patternsLoadedMax = 64

    /// How long what is usual on a floor must be known ahead when its baseline learns, ms: longer than until it learns again.
    package var patternsAheadMs: Int64 = 70 * 60_000

    /// How often meters are looked at that do not report, and silences that have ended, ms.
    package var silenceCheckMs: UInt64 = 1_000

    /// How often detectors note that they are there, ms.
    package var watchedEveryMs: Int64 = 3_000
    /// The longest break, ms, after which meters still count as watched: a detector that dies is started again within ten seconds. After
    /// a longer one each meter has its usual time to report before it counts as silent.
    package var watchBreakMaxMs: Int64 = 20_000

    /// Floors of one partition that are looked at together without readings: thousands of meters fall silent at once when a network does,
    /// and the limits of the others must not wait for all of them.
    package var silentTogetherMax = 64

    /// `no_data` alerts that are resolved in one look at silent meters; the others wait for the next.
    package var returnedTogetherMax = 1_000

    /// Observations of a floor that wait before its baseline learns them: between half of this and the whole, another
    /// number for each floor, so that floors which report together are not written together. The 15 KiB of a weekday and the series are
    /// then written every 30 to 60 minutes of readings each 30 s, and a detector's state carries about 2 KiB of
    /// observations at most until that is done.
    package var baselineEvery = 120 {
        didSet { baselineEvery = max(1, baselineEvery) }
    }

    /// Observations or samples of one floor, about 16 KiB, at which its evaluation pauses until they are delivered. It is above
    /// `baselineEvery`, so that only a detector that catches up reaches it.
    package var baselineWaitingMax = 240

    /// Register samples that wait in a floor's state before they are merged into its day: about an hour of them.
    package var samplesArchivedTogether = 8

    /// Days of one floor that are written at once.
    package var sampleDaysInFlightMax = 8

    /// Readings of one floor that are evaluated before its state is stored.
    package var evaluatedAtOnceMax = 100

    /// Floors of one partition whose states are stored with every batch of readings.
    package var statesStoredAtOnceMax = 100

    /// With more floors, the time between two states without news that are stored, ms: a partition has 25 of them written a second,
    /// however many floors report and whenever they do. 12,500 floors, an eighth of 100,000, are stored every eight minutes; as much
    /// is read again when a detector dies.
    package var statePauseMs: Int64 = 40

    /// How often it is looked whether states without news are to be stored, ms: those of half a second go to the disks together.
    package var statesEveryMs: UInt64 = 500

    /// How often it is stored from where a detector that takes over has to read again, ms.
    package var checkpointEveryMs: Int64 = 5_000

    /// How long readings that were handled wait to be committed, ms: they may be handled twice.
    package var commitMs: UInt64 = 1_000

    /// Requests of one batch that are in flight at once: enough to fill a round trip, a fraction of what the client
    /// takes.
    package var inFlightMax = 256

    /// Times a compare-and-set is tried again on one document before the caller learns that it is contended.
    package var casAttemptsMax = 16

    /// Changes of a floor's alerts at which its readings wait for a write. With those of one more reading they must fit into the 128
    /// keys of a transaction.
    package var alertsStoredTogetherMax = 64

    /// Readings that wait for a cluster out of reach; the oldest go first, counted.
    package var bufferMax = 10_000

    /// Readings published at once.
    package var publishBatchMax = 1_000

    /// Readings that detectors may have before them while somebody brings in many old ones: less than a second of work.
    package var catchUpRecords: UInt64 = 1_000

    /// The same for a file, whose readings are mostly of one floor and cheaper to evaluate. Detectors commit once a second, so this
    /// is also about the most readings that are imported in a second.
    package var importAheadRecords: UInt64 = 16_000

    /// How long who brings them in waits for detectors at a time, ms.
    package var catchUpMs: UInt64 = 10_000

    /// How long the removal of a floor waits for agents to finish with the readings before it, ms: those of 100,000 floors gather for ten
    /// seconds, and may be delayed by another ten.
    package var removalWaitMs: UInt64 = 25_000

    /// How often those who wait for agents look at them, ms.
    package var catchUpCheckMs: UInt64 = 50

    /// Readings that one call of the API may carry: more do not fit into its body of 1 MiB.
    package var inputMax = 10_000

    /// First and longest pause before a cluster out of reach is tried again, ms; it doubles in between.
    package var pausesMs: ClosedRange<UInt64> = 100...10_000

    /// Floors whose state one detector or ingestor keeps in memory before it starts afresh from the cluster.
    package var floorsInMemoryMax = 200_000

    /// Partitions of the three topics when they are made. A floor's readings are in one of them.
    package var partitions: UInt32 = 8

    package init() {}

    /// Demo meters and files keep their own zone unless somebody says where the building is.
    mutating func setZone(_ zone: CivilZone) {
        (self.zone, rules.baseline.zone, rules.simulator.zone, rules.replay.zone) = (zone, zone, zone, zone)
    }

    /// Until when the writes of a reading may be delayed, ms since 1970. Its producer's clock may be ahead.
    func writeDeadlineMs(of newest: IngestPlan.Newest) -> Int64 {
        min(newest.receivedMs, EnergyTime.nowMs()) + ingestDelayMs
    }

    /// How many of `count` writes of one partition that no alert waits for are in flight at once. An alert's writes stand
    /// behind them in every node, so there are few unless there is much to catch up with.
    func unhurriedInFlight(_ count: Int) -> Int { min(inFlightMax, max(16, count / 16)) }
}
